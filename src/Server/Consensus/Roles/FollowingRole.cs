using Coordination.Protocol;

namespace Coordination.Server.Consensus.Roles;

/// <summary>A follower: logs the leader's proposals, acknowledges them after their fsync, and commits them when the leader does.</summary>
internal sealed partial class FollowingRole(ZabPeer peer, long leader) : LearnerRole(peer, leader)
{
    private Zxid _acknowledged;

    public override PeerState State => PeerState.Following;

    /// <summary>Acknowledges each newly fsynced entry with its own packet, in zxid order.</summary>
    public override void Persisted()
    {
        if (Stage < LearningStage.AwaitingUpToDate)
            return;

        History history = Peer.History;
        if (_acknowledged < SynchronizedTo)
            _acknowledged = SynchronizedTo;
        if (history.Persisted <= _acknowledged)
            return;

        var writer = new JuteWriter(Link!.Output);
        long end = history.FindAfter(history.Persisted);
        for (long number = history.FindAfter(_acknowledged); number < end; number++)
            QuorumPacketWriter.Write(ref writer, QuorumPacketType.Ack, history.ZxidAt(number));
        Send(ref writer);
        _acknowledged = history.Persisted;
    }

    protected override void ReceiveServing(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.Proposal:
                Take(packet.Zxid, packet.Data);
                break;
            case QuorumPacketType.Commit:
                Commit(packet.Zxid);
                break;
            case QuorumPacketType.CommitAndActivate:
                ActivationHeader header = packet.ReadData<ActivationHeader>();
                if (!Commit(packet.Zxid))
                    break;
                Observers?.Inform(header);
                Activate(header);
                break;
            default:
                if (Observers?.TryPassOn(packet) != true)
                    ReceiveCommon(packet);
                break;
        }
    }

    private bool Commit(Zxid zxid)
    {
        History history = Peer.History;
        long next = history.FindAfter(history.Committed);
        if (next == history.End || history.ZxidAt(next) != zxid)
        {
            Violate($"received an out-of-order commit of {zxid} after {history.Committed}");
            return false;
        }

        history.Commit(zxid);
        Peer.Statistics.CommitsReceived++;
        return true;
    }
}
