using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Lowers the tree's limit to the smallest one that a voter has reported. A report stays valid while its voter is down, so that the voter
/// can load the tree when it returns, unless the tree is already too large for it.
/// </summary>
internal sealed class VoterMemory(TreeLimit limit, Membership membership, Func<long, bool> isDown, MemoryLog log)
{
    private readonly SortedDictionary<long, VoterLimit> _reports = [];
    private (QuorumConfiguration? Committed, QuorumConfiguration? Proposed) _members;
    private VoterLimit[] _smallestFirst = [];

    public void Report(long sid, long memoryLimit)
    {
        MemoryBudget budget = new(memoryLimit, MaxRequest: 0);
        if (budget.CanHoldServer)
            _reports[sid] = new VoterLimit(sid, budget.TreeBytes, budget.ReserveBytes);
        else
            _reports.Remove(sid);
        Sort();
    }

    /// <summary>Runs after each event loop iteration.</summary>
    public void Update(long treeBytes)
    {
        if (!ReferenceEquals(_members.Committed, membership.Committed) || !ReferenceEquals(_members.Proposed, membership.Proposed))
            Sort();

        VoterLimit? smallest = FindSmallest(treeBytes);
        if (smallest is not null && smallest != limit.Smallest)
            log.SmallestVoter(smallest);
        limit.Smallest = smallest;
    }

    private VoterLimit? FindSmallest(long treeBytes)
    {
        foreach (VoterLimit voter in _smallestFirst)
        {
            // The margin keeps a tree that has merely filled its limit and its reserve from ending the limit.
            bool holdsTree = treeBytes <= voter.Bytes + (2 * voter.ReserveBytes);
            if (holdsTree || !isDown(voter.Sid))
                return voter;
        }

        return null;
    }

    private void Sort()
    {
        _members = (membership.Committed, membership.Proposed);
        _smallestFirst =
            [.. _reports.Values.Where(report => report.Bytes < limit.OwnBytes && membership.IsVoter(report.Sid)).OrderBy(static report => report.Bytes)];
    }
}
