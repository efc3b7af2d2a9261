using System.Globalization;

namespace Coordination.Recipes;

/// <summary>Finds the revisions whose values were undone. The history records an undo only in its message, so these texts are stored data.</summary>
internal static class UndoneRevisions
{
    public const string AfterRejection = "Undo a change that an instance rejected";

    // A revision's number follows each of these.
    public const string Undo = "Undo revision ";
    public const string Revert = "Revert revision ";
    public const string RollBack = "Roll back to revision ";

    /// <summary>Maps the number of each revision that has the values of an undone change to the revision that undid the change.</summary>
    /// <param name="revisions">The history, newest first.</param>
    public static Dictionary<long, ConfigurationRevision> Find(IReadOnlyList<ConfigurationRevision> revisions)
    {
        Dictionary<long, ConfigurationRevision> undone = [];
        foreach (ConfigurationRevision undo in revisions.Reverse())
        {
            // A return to undone values does not make the revisions in between suspect.
            if (FirstUndoneBy(undo, revisions) is not { } first || (NumberAfter(RollBack, undo.Message) is not null && undone.ContainsKey(first - 1)))
                continue;

            foreach (ConfigurationRevision revision in revisions.Where(revision => revision.Number >= first && revision.Number < undo.Number))
                undone.TryAdd(revision.Number, undo);
        }

        return undone;
    }

    /// <summary>Another writer's change can come between a rejected change and its undo, which has the same keys.</summary>
    private static long? FirstUndoneBy(ConfigurationRevision undo, IReadOnlyList<ConfigurationRevision> revisions) => undo.Message == AfterRejection
        ? revisions.FirstOrDefault(change => change.Number < undo.Number && change.Keys.Intersect(undo.Keys).Any())?.Number ?? undo.Number - 1
        : NumberAfter(Undo, undo.Message) ?? NumberAfter(Revert, undo.Message) ?? NumberAfter(RollBack, undo.Message) + 1;

    private static long? NumberAfter(string prefix, string? message) => message?.StartsWith(prefix, StringComparison.Ordinal) == true
        && uint.TryParse(message.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out uint number) ? number : null;
}
