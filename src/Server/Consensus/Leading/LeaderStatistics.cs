namespace Coordination.Server.Consensus.Leading;

/// <summary>The statistics of an established leader.</summary>
/// <param name="Learners">Connected learners, in any stage.</param>
/// <param name="SyncedVoters">Synchronized followers that vote.</param>
/// <param name="SyncedOthers">Synchronized followers that do not vote.</param>
/// <param name="SyncedObservers">Synchronized observers.</param>
/// <param name="PendingSyncs"><c>sync</c> requests that wait for a quorum.</param>
/// <param name="EstablishedAt">When the leader was established, in monotonic milliseconds.</param>
internal readonly record struct LeaderStatistics(
    int Learners, int SyncedVoters, int SyncedOthers, int SyncedObservers, int PendingSyncs, long EstablishedAt, ProposalSizes Proposals);

/// <summary>The last, smallest and largest size of a leader's proposals in bytes, or -1 before the first.</summary>
internal readonly record struct ProposalSizes(int Last, int Min, int Max)
{
    public static ProposalSizes None => new(-1, -1, -1);

    public ProposalSizes With(int size) => new(size, Min < 0 ? size : Math.Min(Min, size), Math.Max(Max, size));
}
