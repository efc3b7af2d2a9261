using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

/// <summary>The checks of <c>doctor</c> for holders and waiters. A long wait is only a note, because a healthy holder can need its lock for minutes.</summary>
internal static class LockChecks
{
    private const int MaxListed = 10;
    private const string Advice = "See the holder and the waiters with 'coordination locks'. If the holder hangs, check its log.";
    private const string OverdueAdvice = "The work ignores its token. If it does not end, restart that process. See 'A lock is stuck' in docs/recipes/locks.md.";

    /// <summary>Finds holders past their maximum hold time. Each has written that to its znode.</summary>
    public static async Task<IEnumerable<Finding>> OverdueAsync(ICoordinationClient client, List<Znode> contenders, CancellationToken cancellationToken)
    {
        HashSet<ZnodePath> written = [.. contenders.Where(static znode => znode.Stat.Version > 0).Select(static znode => znode.Path)];
        IEnumerable<ZnodePath> holders = QueueRecognition.Describe(contenders).SelectMany(static queue => queue.Holders, static (_, holder) => holder.Path);
        IReadOnlyCollection<LockDescription> queues = await ContenderReads.DescribeAsync(client, holders.Where(written.Contains), cancellationToken);
        Finding[] overdue = [.. queues.Select(LockFindings.CheckLimit).OfType<Finding>()];
        IEnumerable<string> texts = overdue.Take(MaxListed).Select(static hold => $"{hold.Subject}: {hold.Message}");
        if (overdue.Length > MaxListed)
            texts = texts.Append($"The maximum hold time is also exceeded for {Formats.Count(overdue.Length - MaxListed, "other lock")}.");
        return texts.Select(static text => new Finding(Severity.Warning, "locks", text, OverdueAdvice));
    }

    public static async Task<List<Finding>> RunAsync(
        ICoordinationClient client, IEnumerable<Znode> contenders, IReadOnlyList<PartitionerDescription> partitioners,
        CancellationToken cancellationToken)
    {
        ZnodePath[] blocked = [.. LongWaits(QueueRecognition.Describe(contenders)).Select(static wait => new ZnodePath(wait.Subject)).Distinct()];
        List<Finding> findings = [];
        foreach (ZnodePath path in blocked.Take(MaxListed))
        {
            // The walk has not read the holder's name, and may have stopped in the middle of the queue.
            RecipeReport report = await RecipeInspector.ScanAsync(client, path, new() { IncludeServices = false }, cancellationToken);
            findings.AddRange(LongWaits(report.Locks.Where(queue => queue.Path == path)).Select(static wait => new Finding(
                Severity.Note, wait.Check, $"{wait.Subject}: {wait.Message} This began at {Formats.Time(wait.Since.GetValueOrDefault())}.", Advice)));
        }

        if (blocked.Length > MaxListed)
        {
            string others = Formats.Count(blocked.Length - MaxListed, "other lock");
            findings.Add(new(Severity.Note, "locks", $"Clients have also waited over a minute for {others}.", Advice));
        }

        return findings;

        IEnumerable<Finding> LongWaits(IEnumerable<LockDescription> queues) => LockFindings.PlainLocks(queues, partitioners, ElectionRecognition.Default)
            .Select(LockFindings.Check).OfType<Finding>().OrderBy(static wait => wait.Since);
    }
}
