using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Tests.Consensus.Cluster;

/// <summary>Checks the Zab invariants against the disks, trees and connections of a simulation.</summary>
internal sealed class InvariantChecker(SimulatedEnsemble cluster)
{
    private readonly List<Entry> _committed = [];
    private readonly HashSet<Entry> _proposed = [];
    private readonly SortedDictionary<int, long> _leaders = [];
    private readonly Dictionary<(long Sid, int Epoch), int> _promises = [];
    private readonly Dictionary<long, int> _promised = [];
    private readonly Dictionary<long, (int Accepted, int Current)> _epochs = [];

    /// <summary>The zxid of the newest entry that any server has exposed to clients.</summary>
    public Zxid LastCommitted => _committed.Count == 0 ? Zxid.Zero : _committed[^1].Zxid;

    public int CommittedCount => _committed.Count;

    public int Epochs => _leaders.Count;

    public HashSet<string> Probes { get; } = [];

    public void Proposed(SimulatedPeer leader, Entry entry)
    {
        Assert.True(_proposed.Add(entry), $"{entry} is proposed twice");
        Assert.True(leader.Core!.Status.IsEstablished || entry.Number == Entry.Empty);
    }

    /// <summary>Checks total order and agreement: every server delivers a prefix of the same sequence.</summary>
    public void Delivered(SimulatedPeer peer, int index)
    {
        Entry entry = peer.Tree[index];
        Assert.True(_proposed.Contains(entry), $"{peer}: {entry} was never proposed");
        if (index < _committed.Count)
        {
            Assert.True(_committed[index] == entry, $"{peer}: {entry} in place of {_committed[index]}");
            return;
        }

        Assert.Equal(_committed.Count, index);
        Assert.True(IsOnQuorum(entry.Zxid), $"{peer}: {entry} is delivered and on no quorum of disks");
        _committed.Add(entry);
    }

    public void BeginsToServe(SimulatedPeer peer)
    {
        for (int i = 0; i < peer.Tree.Count; i++)
            Delivered(peer, i);
    }

    /// <summary>Checks that an epoch has only one leader, and that this leader has every committed entry.</summary>
    public void Established(SimulatedPeer peer, in PeerStatus status)
    {
        if (status.State != PeerState.Leading)
            return;

        Assert.True(_leaders.TryAdd(status.Epoch, peer.Sid), $"{peer}: epoch {status.Epoch} had leader {_leaders.GetValueOrDefault(status.Epoch)}");
        Assert.Equal(peer.Disk.CurrentEpoch, status.Epoch);
        for (int i = 0; i < _committed.Count; i++)
            Assert.True(i < peer.Disk.Log.Count && peer.Disk.Log[i] == _committed[i], $"{peer} lacks {_committed[i]}");
    }

    /// <summary>Checks that a client's <c>sync</c> request, when it completes, covers every entry committed before the request.</summary>
    public void SyncConfirmed(SimulatedPeer leader, Zxid committedBefore) =>
        Assert.True(leader.Core!.LastCommitted >= committedBefore, $"{leader}: a sync did not see {committedBefore}");

    public void Sent(SimulatedPeer peer, Wire wire, in QuorumPacketView packet)
    {
        LinkState state = wire.CheckState;
        switch (packet.Type)
        {
            case QuorumPacketType.AckEpoch:
                SentPromise(peer, state, packet);
                break;
            case QuorumPacketType.LeaderInfo:
                state.Epoch = packet.Zxid.Epoch;
                break;
            case QuorumPacketType.Ack:
                SentAck(peer, state, packet.Zxid);
                break;
            case QuorumPacketType.Diff:
                state.LastSent = state.LearnerLast;
                break;
            case QuorumPacketType.Truncate or QuorumPacketType.Snapshot:
                state.LastSent = packet.Zxid;
                break;
            case QuorumPacketType.Proposal:
                Assert.True(History.IsSuccessor(state.LastSent, packet.Zxid), $"{peer}: {packet.Zxid} follows {state.LastSent} on a link");
                state.LastSent = packet.Zxid;
                state.Open.Enqueue(packet.Zxid);
                break;
            case QuorumPacketType.Commit:
                Assert.True(state.Open.TryDequeue(out Zxid next) && next == packet.Zxid, $"{peer}: COMMIT {packet.Zxid} in place of {next}");
                if (state.IsNewLeaderSent && packet.Zxid.Epoch == state.Epoch)
                    Assert.True(IsOnQuorum(packet.Zxid), $"{peer}: {packet.Zxid} is committed and on no quorum of disks");
                break;
            case QuorumPacketType.NewLeader:
                Assert.Empty(state.Open);
                state.IsNewLeaderSent = true;
                state.History = state.LastSent;
                break;
        }

        Probes.Add(packet.Type.ToString());
    }

    public void AfterStep()
    {
        foreach (SimulatedPeer peer in cluster.Peers)
        {
            (int accepted, int current) = _epochs.GetValueOrDefault(peer.Sid);
            Assert.True(peer.Disk.AcceptedEpoch >= accepted && peer.Disk.CurrentEpoch >= current && peer.Disk.AcceptedEpoch >= peer.Disk.CurrentEpoch);
            _epochs[peer.Sid] = (peer.Disk.AcceptedEpoch, peer.Disk.CurrentEpoch);
        }
    }

    private void SentPromise(SimulatedPeer peer, LinkState state, in QuorumPacketView packet)
    {
        Zxid last = peer.Core!.IsTrusted ? peer.Disk.Last : Vote.Untrusted;
        Assert.True(packet.Zxid == last || packet.Zxid == Zxid.Zero, $"{peer} reports {packet.Zxid}");
        Assert.Equal(peer.Disk.AcceptedEpoch, state.Epoch);
        state.LearnerLast = packet.Zxid;
        _promised[peer.Sid] = state.Epoch;
        if (packet.ReadData<EpochPromise>() == EpochPromise.MadeBefore)
            return;

        Assert.True(_promises.TryAdd((peer.Sid, state.Epoch), 0), $"{peer} promises epoch {state.Epoch} twice");
    }

    private void SentAck(SimulatedPeer peer, LinkState state, Zxid zxid)
    {
        Assert.True(_promised[peer.Sid] <= state.Epoch, $"{peer} acknowledges {zxid} of epoch {state.Epoch} and has promised {_promised[peer.Sid]}");
        if (zxid.Counter == 0)
        {
            Assert.Equal(state.Epoch, zxid.Epoch);
            Assert.Equal(state.Epoch, peer.Disk.CurrentEpoch);

            // The NEWLEADER acknowledgement covers only the entries before NEWLEADER, even if the leader has sent more since.
            Assert.True(state.History == Zxid.Zero || peer.Disk.Contains(state.History), $"{peer} acknowledges a history up to {state.History}");
            state.IsHistoryAcknowledged = true;
            return;
        }

        Assert.True(state.IsHistoryAcknowledged, $"{peer}: the first acknowledgement is {zxid}");
        Assert.True(peer.Disk.Contains(zxid), $"{peer} acknowledges {zxid}, which is not on its disk");
    }

    private bool IsOnQuorum(Zxid zxid)
    {
        Quorum quorum = Quorum.Of(cluster.Configuration);
        var tally = new QuorumTally(quorum);
        foreach (SimulatedPeer peer in cluster.Peers)
        {
            if (peer.Disk.Contains(zxid))
                tally.Add(peer.Sid);
        }

        return tally.IsDecided;
    }

    /// <summary>The protocol state of a connection, derived from its packets.</summary>
    internal sealed class LinkState
    {
        public int Epoch { get; set; }

        public Zxid LearnerLast { get; set; }

        public Zxid LastSent { get; set; }

        public Zxid History { get; set; }

        public Queue<Zxid> Open { get; } = new();

        public bool IsNewLeaderSent { get; set; }

        public bool IsHistoryAcknowledged { get; set; }
    }
}
