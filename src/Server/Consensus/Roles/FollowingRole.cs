using Coordination.Protocol;

namespace Coordination.Server.Consensus.Roles;

/// <summary>A follower: logs the leader's proposals, acknowledges them after their fsync, and commits them when the leader does.</summary>
internal sealed class FollowingRole(ZabPeer peer, long leader) : LearnerRole(peer, leader)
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
                if (Observers?.TryRelay(packet) != true)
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
            ReportViolation($"received an out-of-order commit of {zxid} after {history.Committed}");
            return false;
        }

        history.Commit(zxid);
        Peer.Statistics.CommitsReceived++;
        return true;
    }

    /// <summary>The component that serves observers on this follower, or null if observers connect only to the leader.</summary>
    public ObserverMaster? Observers { get; } =
        peer.Options.HasObserverMasters ? new ObserverMaster(peer.Context, peer.History, peer.Membership) : null;

    public override long NextTickAt => Math.Min(base.NextTickAt, Observers?.NextTickAt ?? long.MaxValue);

    public override void Arrived(PeerLink link) => Observers!.Arrived(link);

    public override void Leave()
    {
        Observers?.Leave();
        base.Leave();
    }

    public override void Lost(PeerLink link)
    {
        if (Observers?.Lost(link) != true)
            base.Lost(link);
    }

    public override void Receive(PeerLink link, in QuorumPacketView packet)
    {
        if (link.Learner is null)
            base.Receive(link, packet);
        else
            Observers?.Receive(link, packet);
    }

    public override void Tick()
    {
        Observers?.Tick();
        base.Tick();
    }

    public override void HistoryLocated(PeerLink link, Zxid? start) => Observers?.HistoryLocated(link, start);

    public override void TransferDone(PeerLink link, Zxid upTo) => Observers?.TransferDone(link, upTo);

    public override void CompleteIteration()
    {
        if (Observers is null || !IsServing)
            return;

        Peer.Admission.AdmitObservers(Observers);
        Observers.Inform();
    }

    public override void Forward(in ForwardedRequestHeader header, ReadOnlySpan<byte> record, IReadOnlyList<AuthId>? identities, Zxid? asOf)
    {
        base.Forward(header, record, identities, asOf);
        Observers?.Forwarded(header.Type, link: null);
    }

    public override void AskRevalidation(RevalidateRequest request)
    {
        base.AskRevalidation(request);
        Observers?.Revalidating(request.SessionId, link: null);
    }

    /// <summary>Forwards an observer's request unchanged.</summary>
    public void PassOn(PeerLink observer, Zxid asOf, ReadOnlySpan<byte> request, ReadOnlySpan<byte> identities)
    {
        var reader = new JuteReader(request);
        OpCode type = ForwardedRequestHeader.Read(ref reader).Type;
        FrameBuffer output = Link!.Output;
        int start = output.Length;
        var writer = new JuteWriter(output);
        QuorumPacketWriter.WriteRequest(ref writer, request, identities);
        Send(ref writer);
        if (Peer.Status.LeaderIsCoordination)
            ExtensionPackets.WriteAsOf(output, start, asOf);
        Observers!.Forwarded(type, observer);
    }

    public void PassOn(PeerLink observer, RevalidateRequest request)
    {
        base.AskRevalidation(request);
        Observers!.Revalidating(request.SessionId, observer);
    }
}
