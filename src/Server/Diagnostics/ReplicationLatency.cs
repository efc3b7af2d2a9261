using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Statistics;

namespace Coordination.Server.Diagnostics;

/// <summary>
/// Measures the age of transactions at each stage of replication, in milliseconds since the leader created them. In each event loop
/// iteration it samples only the oldest transaction that has just reached a stage, so it adds no cost per request.
/// </summary>
internal sealed class ReplicationLatency
{
    // The offset of the timestamp in a log entry. It follows the session id, the client's xid and the zxid.
    private const int TimeOffset = sizeof(long) + sizeof(int) + sizeof(long);

    private PeerStatus _status;
    private Zxid _received;
    private Zxid _committed;

    /// <summary>The time until this follower received the proposal.</summary>
    public Distribution Proposal { get; } = new();

    /// <summary>The time until this leader had the acknowledgements of a quorum.</summary>
    public Distribution QuorumAck { get; } = new();

    /// <summary>The time until this follower or observer received the commit.</summary>
    public Distribution Commit { get; } = new();

    public void Sample(ZabPeer peer, long wallMilliseconds)
    {
        History history = peer.History;

        // Transactions received while catching up are old, so their age does not measure latency.
        if (peer.Status.IsEstablished && peer.Status == _status)
        {
            if (_status.State == PeerState.Following && history.Last > _received)
                Add(Proposal, history, _received, wallMilliseconds);
            if (history.Committed > _committed)
                Add(_status.State == PeerState.Leading ? QuorumAck : Commit, history, _committed, wallMilliseconds);
        }

        (_status, _received, _committed) = (peer.Status, history.Last, history.Committed);
    }

    public void Reset()
    {
        Proposal.Reset();
        QuorumAck.Reset();
        Commit.Reset();
    }

    private static void Add(Distribution ages, History history, Zxid after, long now)
    {
        long number = after < history.Base ? history.End : history.FindAfter(after);
        if (number < history.End && history.At(number) is { Length: >= TimeOffset + sizeof(long) } entry
            && BinaryPrimitives.ReadInt64BigEndian(entry[TimeOffset..]) is > 0 and var createdAt)
        {
            ages.Add(now - createdAt);
        }
    }
}
