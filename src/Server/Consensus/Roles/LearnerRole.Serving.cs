using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Roles;

/// <content>The learner's side of the broadcast phase, as far as followers and observers share it.</content>
internal abstract partial class LearnerRole
{
    private bool _refusesWrites;

    /// <summary>Whether UPTODATE has arrived.</summary>
    public bool IsServing => Stage == LearningStage.Serving;

    /// <summary>Forwards a client's request to the leader.</summary>
    public virtual void Forward(in ForwardedRequestHeader header, ReadOnlySpan<byte> record, IReadOnlyList<AuthId>? identities, Zxid? asOf)
    {
        FrameBuffer output = Link!.Output;
        int start = output.Length;
        var writer = new JuteWriter(output);
        QuorumPacketWriter.WriteRequest(ref writer, header, record, identities);
        Send(ref writer);
        if (_leaderIsOwn && asOf is { } known)
            OwnPackets.PutAsOf(output, start, known);
    }

    /// <summary>Asks the leader to transfer leadership to this server.</summary>
    /// <returns>False if the leader is an Apache server, or this server cannot lead.</returns>
    public bool TryAskForLeadership()
    {
        if (!IsServing || !_leaderIsOwn || Peer.Membership.LastSeen.WeightOf(Peer.Options.Sid) == 0)
            return false;

        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.Write(ref writer, OwnPackets.AskForLeadership, QuorumPacketWriter.NoZxid);
        Send(ref writer);
        return true;
    }

    /// <summary>
    /// Whether clients' writes are rejected. A Coordination leader decides for all members. Under an Apache leader, the local disk decides.
    /// </summary>
    public bool RefusesWrites => _leaderIsOwn ? _refusesWrites : Peer.IsDiskFull;

    /// <summary>Tells a Coordination leader whether this server's disk is nearly full.</summary>
    public void ReportDisk()
    {
        if (!_leaderIsOwn || Stage < LearningStage.AwaitingPlan)
            return;

        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.Write(ref writer, Peer.IsDiskFull ? OwnPackets.DiskFull : OwnPackets.DiskHasRoom, QuorumPacketWriter.NoZxid);
        Send(ref writer);
    }

    /// <summary>Asks the leader whether a reconnecting client's session is valid.</summary>
    public virtual void AskRevalidation(RevalidateRequest request)
    {
        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.WriteRevalidate(ref writer, request);
        Send(ref writer);
    }

    /// <summary>
    /// The leader's pings can wait behind a large proposal. A follower then shows that it is alive with an election notification, because
    /// the leader would take a ping reply for the answer to one of those pings, and confirm a <c>sync</c> with it.
    /// </summary>
    public override void BytesArrived(PeerLink link)
    {
        if (link != Link)
            return;

        _watch.Restart(Peer.Now);
        RestartDeadline();
        if (State == PeerState.Following && _watch.TakeOverdueAnswer(Peer.Now))
            Peer.Election.Announce(_leader);
    }

    /// <summary>Handles the packets that both followers and observers receive.</summary>
    protected void ReceiveCommon(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.Ping:
                AnswerPing(packet.Zxid);
                break;
            case QuorumPacketType.Revalidate:
                Peer.Statistics.Revalidations++;
                Peer.Events.Revalidated(packet.ReadData<RevalidateResponse>());
                break;
            case QuorumPacketType.Sync:
                Peer.Events.SyncAnswered();
                break;
            case OwnPackets.HandOver:
                long successor = packet.ReadData<ActivationHeader>().DesignatedLeader;
                Peer.BecomeAppointed(successor, $"leader {_leader} is transferring leadership to server {successor}", isOrderly: true);
                break;
            case OwnPackets.RefuseWrites or OwnPackets.TakeWrites:
                _refusesWrites = packet.Type == OwnPackets.RefuseWrites;
                break;
            case OwnPackets.Rest:
                Rest();
                break;
            case IntegrityPackets.AskDigest:
                Peer.Digests.Ask(packet.Zxid, Link);
                break;
            case IntegrityPackets.Confirmed:
                Peer.Guard.Set(HistoryTraits.Copy, isSet: false);
                break;
            case IntegrityPackets.Diverged:
                Peer.BecomeDiverged(DigestAudit.Explain(packet.Zxid));
                break;
            default:
                // Apache ignores unknown packets too, and a later release may add some.
                Peer.Note(PeerTraceKind.Violation, _leader, $"ignored an unexpected {packet.Type} packet");
                break;
        }
    }

    /// <summary>Whether the heartbeat has timed out. Silence proves nothing while this server cannot receive heartbeats.</summary>
    private bool IsLeaderSilent()
    {
        if (Peer.Now < _watch.NextTickAt)
            return false;

        // Connecting can be slow, for example with a dead name server. Each failed attempt allows the next one more time.
        bool isConnecting = Link is null && Peer.Attempts.Failures > 0
            && Peer.Now < _deadline - Peer.Options.InitMilliseconds + Peer.Attempts.StepLimit;
        bool isNotReading = Link is not null && ReplicationLag.IsDiskBehind(Peer, Link);
        if (!isConnecting && !isNotReading)
            return _watch.HasExpired(Peer.Now);

        if (isNotReading)
            Peer.Election.Announce(_leader);
        _watch.Restart(Peer.Now);
        return false;
    }

    /// <summary>Pauses, because the leader has a quorum without this server's full disk.</summary>
    private void Rest()
    {
        // The disk has free space again. The leader either learns that soon, or closes the link, and then this server reconnects.
        if (!Peer.IsDiskFull)
            return;

        Peer.Election.Establish(_epoch);
        Peer.BecomeResting(
            $"pausing until disk space is freed: the disk is nearly full, and leader {_leader} has a quorum without this server");
    }

    /// <summary>Logs the next entry, or closes the link if it is out of order.</summary>
    protected bool Take(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (!History.IsSuccessor(Peer.History.Last, zxid))
        {
            Violate($"received {zxid} out of order after {Peer.History.Last}");
            return false;
        }

        _configurations.LookForConfiguration(entry);
        Peer.Append(zxid, entry);
        return true;
    }

    /// <summary>Activates a committed reconfiguration, and follows the leader that it names.</summary>
    protected void Activate(ActivationHeader header)
    {
        if (Peer.Membership.Proposed is { } proposed)
            Peer.Activate(proposed);
        Follow(header.DesignatedLeader, $"the new configuration makes server {header.DesignatedLeader} the leader");
    }

    private void AnswerPing(Zxid zxid)
    {
        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.WritePingReply(ref writer, zxid, Peer.Events.TakeTouches());
        Send(ref writer);
        _watch.Answer(Peer.Now);
    }
}
