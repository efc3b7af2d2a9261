using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Lowers the tree's limit to the smallest one that a voter has reported. A report stays valid while its voter is down, because the voter
/// must be able to load the tree when it returns.
/// </summary>
internal sealed class VoterMemory(TreeLimit limit, Membership membership, MemoryLog log)
{
    private readonly SortedDictionary<long, VoterLimit> _reports = [];
    private (QuorumConfiguration? Committed, QuorumConfiguration? Proposed) _members;

    public void Report(long sid, long memoryLimit)
    {
        MemoryBudget budget = new(memoryLimit, MaxRequest: 0);
        _reports[sid] = new VoterLimit(sid, budget.TreeBytes, budget.ReserveBytes);
        Update();
    }

    public void FollowMembership()
    {
        if (!ReferenceEquals(_members.Committed, membership.Committed) || !ReferenceEquals(_members.Proposed, membership.Proposed))
            Update();
    }

    private void Update()
    {
        _members = (membership.Committed, membership.Proposed);
        VoterLimit? smallest = _reports.Values
            .Where(report => report.Bytes < limit.OwnBytes && membership.IsVoter(report.Sid))
            .MinBy(static report => report.Bytes);
        if (smallest is not null && smallest != limit.Smallest)
            log.SmallestVoter(smallest);
        limit.Smallest = smallest;
    }
}
