using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes.Doctor;

/// <summary>The deadlocks that <c>locks</c>, <c>doctor</c> and the dashboard show.</summary>
internal static class DeadlockFindings
{
    public const string Id = "deadlock";

    private const int MaxListed = 10;

    /// <summary>
    /// Returns a finding for each cycle, with the warnings first. A cycle is only a note for its first minute, because work that a holder does
    /// not await can look like one.
    /// </summary>
    public static List<Finding> Check(IReadOnlyCollection<LockDescription> locks, DateTimeOffset now)
    {
        // Search for the lasting cycles first, because a young cycle through one of their locks would hide them.
        List<LockCycle> lasting = LockCycle.FindAll(locks, now, RecipeFindings.LongWait);
        HashSet<ZnodePath> taken = [.. lasting.SelectMany(static cycle => cycle.Locks)];
        List<LockCycle> young = LockCycle.FindAll([.. locks.Where(queue => !taken.Contains(queue.Path))], now);
        return [.. lasting.Select(static cycle => Describe(cycle, Severity.Warning)), .. young.Select(static cycle => Describe(cycle, Severity.Note))];
    }

    /// <summary>Returns the first findings, and one that counts the others.</summary>
    public static List<Finding> Shorten(List<Finding> findings) => findings.Count <= MaxListed ? findings :
    [
        .. findings[..MaxListed],
        new(findings[MaxListed].Severity, Id, $"{Quantities.Count(findings.Count - MaxListed, "other possible deadlock")} not shown.", ""),
    ];

    /// <summary>Returns a sentence for each of the first cycles, and one that counts the others.</summary>
    /// <param name="through">A lock that the cycles must include, or null for all.</param>
    public static List<string> Of(IReadOnlyCollection<LockDescription> locks, DateTimeOffset now, ZnodePath? through = null) =>
        Shorten(Check(locks, now).FindAll(cycle => through is not { } path || cycle.Paths.Contains(path.Value))).ConvertAll(static cycle => cycle.Message);

    private static Finding Describe(LockCycle cycle, Severity severity) => new(severity, Id, $"Possible deadlock: {cycle.Text}.", "")
    {
        Subject = cycle.Locks[0].Value,
        Path = cycle.Locks[0].Value,
        Paths = [.. cycle.Locks.Select(static path => path.Value)],
        Since = cycle.Since,
    };
}
