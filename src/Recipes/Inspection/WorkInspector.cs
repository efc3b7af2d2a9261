using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Finds partitioners and failing work. To search a subtree, use <see cref="RecipeScanOptions.IncludeWork"/>.</summary>
public static class WorkInspector
{
    private const int MaxInFlight = 128;

    /// <summary>Determines whether a znode can affect the result of <see cref="Recognize"/>.</summary>
    /// <param name="znode">The znode. If you have not read it, pass its path with empty data and a default <see cref="ZnodeStat"/>.</param>
    /// <returns><see langword="true"/> if the znode may be a report, or a partitioner's member or assignment.</returns>
    public static bool IsRelevant(Znode znode)
    {
        ArgumentNullException.ThrowIfNull(znode);
        return FailureRecord.IsReport(znode.Path) || PartitionRecognition.MayBeMember(znode)
            || PartitionRecognition.MayBeAssignment(znode) || PartitionRecognition.MayBeReference(znode);
    }

    /// <summary>Describes the work that the given znodes belong to, without contacting a server.</summary>
    /// <param name="znodes">The znodes, each at most once. Those that are not relevant are ignored.</param>
    /// <param name="locks">The locks in the same tree.</param>
    /// <returns>The work.</returns>
    public static WorkReport Recognize(IEnumerable<Znode> znodes, IEnumerable<LockDescription> locks)
    {
        ArgumentNullException.ThrowIfNull(znodes);
        ArgumentNullException.ThrowIfNull(locks);
        Znode[] all = [.. znodes];
        FailureReport[] failures =
        [
            .. all.Select(TryRead).OfType<FailureReport>()
                .OrderBy(static report => report.Path).ThenBy(static report => report.Instance, StringComparer.Ordinal),
        ];
        return new(failures, PartitionRecognition.Describe(all, locks, failures));
    }

    /// <summary>Reads the reports of one application's failing work, without a scan.</summary>
    /// <param name="client">The client.</param>
    /// <param name="chroot">The application's chroot as this client sees it, or <c>/</c> if both have the same.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The reports, sorted by path.</returns>
    /// <exception cref="AccessDeniedException">The client may not read the reports.</exception>
    public static async Task<IReadOnlyList<FailureReport>> ReadFailuresAsync(
        ICoordinationClient client, ZnodePath chroot, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        ZnodePath directory = FailureRecord.DirectoryIn(chroot);
        List<Znode?> znodes = [];
        foreach (string[] batch in (await client.NamesAsync(directory, cancellationToken)).Chunk(MaxInFlight))
            znodes.AddRange(await Task.WhenAll(batch.Select(async name => await client.TryGetAsync(directory / name, cancellationToken))));
        return Recognize(znodes.OfType<Znode>(), []).Failures;
    }

    private static FailureReport? TryRead(Znode znode)
    {
        if (!FailureRecord.IsReport(znode.Path) || znode.Stat.EphemeralOwner == 0 || FailureRecord.Read(znode.Data.Span) is not { } record)
            return null;

        ZnodePath chroot = znode.Path.Parent.Parent.Parent;
        return new(
            record.Path == "/" ? chroot : chroot / record.Path[1..],
            record.Instance,
            znode.Stat.EphemeralOwner,
            record.Count,
            [.. record.Failures.Select(static entry => new WorkFailure(entry.Name == FailureTracker.Term ? null : entry.Name, entry.Exception, entry.Since))]);
    }
}
