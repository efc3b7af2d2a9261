using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Liveness;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// The base of followers and observers: connects to the leader, and runs the learner's side of discovery and synchronization. As in Apache
/// ZooKeeper 3.9.3, the history is made durable first, then the current epoch, and only then is NEWLEADER acknowledged.
/// </summary>
internal abstract partial class LearnerRole : Role
{
    private readonly long _leader;

    // The observer master to which this server connects instead of the leader, if any.
    private readonly long? _master;
    private readonly LeaderCheck _check;
    private readonly LeaderConfigurations _configurations;
    private readonly HistoryReceiver _receiver;
    private LeaderWatch _watch;
    private long _deadline;
    private int _epoch;
    private bool _leaderIsOwn;
    private bool _isExtended;
    private bool _promisedBefore;

    protected LearnerRole(ZabPeer peer, long leader, long? master = null)
        : base(peer)
    {
        (_leader, _master) = (leader, master);
        _check = new LeaderCheck(peer, Source);
        _configurations = new LeaderConfigurations(peer, leader);
        _receiver = new HistoryReceiver(peer, _check, _configurations, isFromObserverMaster: master is not null);
        _watch = new LeaderWatch(leader, master is null ? peer.Heartbeats.TimeoutFor(leader) : 0);
    }

    public override long NextTickAt => Math.Min(Peer.Admission.NextTickAt, Math.Min(_deadline, _watch.NextTickAt));

    protected LearningStage Stage { get; private set; }

    /// <summary>The link to the leader or observer master, once connected.</summary>
    protected PeerLink? Link { get; private set; }

    protected Zxid SynchronizedTo => _receiver.SynchronizedTo;

    private long Source => _master ?? _leader;

    public override void Enter()
    {
        RestartDeadline();
        _watch.Restart(Peer.Now);
        Peer.Outbox.Network.Add(new NetworkOrder(_master is null ? NetworkOrderKind.Connect : NetworkOrderKind.ConnectAsObserver, Source));
    }

    public override void Leave()
    {
        if (Link is null)
            return;

        // Until its installation is ordered, only this role can release the received snapshot, which is a whole second tree.
        if (_receiver.IsSnapshot && Stage == LearningStage.Synchronising)
            Peer.Outbox.Transfers.Add(new TransferOrder(TransferKind.DiscardSnapshot, Link));
        Peer.Close(Link, LinkCloseReason.RoleChanged);
    }

    public override void LeaderReached(PeerLink link)
    {
        if (Link is not null || Stage != LearningStage.Connecting)
        {
            base.LeaderReached(link);
            return;
        }

        Link = link;
        link.Sid = Source;
        _watch.Restart(Peer.Now);
        Stage = LearningStage.AwaitingEpoch;
        RestartDeadline();
        var writer = new JuteWriter(link.Output);
        QuorumPacketWriter.WriteLearnerInfo(
            ref writer,
            State == PeerState.Observing,
            Peer.Epochs.Accepted,
            new LearnerInfo(Peer.Options.Sid, Peer.Options.ProtocolVersion, Peer.Membership.Committed.Version));
        Send(ref writer);
    }

    public override void LeaderUnreachable(long sid)
    {
        if (sid == Source && Stage == LearningStage.Connecting)
            Lose("it is unreachable");
    }

    public override void Lost(PeerLink link)
    {
        if (link == Link)
            Lose("the connection closed");
    }

    public override void Tick()
    {
        Peer.Admission.CloseOverdue();
        bool isSilent = IsLeaderSilent();
        if (!isSilent && Peer.Now < _deadline)
            return;

        // The leader's host may still accept connections, so only this timeout tells the election not to wait for its vote.
        Peer.Election.SetReachable(Source, isReachable: false, Peer.Now);
        Lose(isSilent ? $"no heartbeat for {_watch.Timeout} ms" : $"timed out waiting for a packet in stage {Stage}");
    }

    /// <summary>Handles a notification. An election winner that has given up cannot close a connection that it never received.</summary>
    public void Hear(long sid, in ElectionNotification notification)
    {
        if (sid != _leader)
            return;

        // The election can end on the votes of others, before the winner has announced its timeout.
        if (_master is null && _watch.Timeout != Peer.Heartbeats.TimeoutFor(_leader))
            _watch = new LeaderWatch(_leader, Peer.Heartbeats.TimeoutFor(_leader));
        if (!_watch.Hear(notification, Peer.Election.Current.Round, Peer.Now) && Stage <= LearningStage.AwaitingEpoch)
            Lose("it is taking part in another election");
    }

    public override void Receive(PeerLink link, in QuorumPacketView packet)
    {
        if (link != Link)
            return;

        _watch.Restart(Peer.Now);
        RestartDeadline();
        switch (Stage)
        {
            case LearningStage.AwaitingEpoch when packet.Type == QuorumPacketType.LeaderInfo:
                int version = packet.ReadData<LeaderInfo>().ProtocolVersion;
                _leaderIsOwn = version >= LearnerInfo.OwnVersion;
                _isExtended = Math.Min(version, Peer.Options.ProtocolVersion) >= LearnerInfo.ExtendedVersion;
                ReceiveEpoch(packet.Zxid.Epoch);
                break;
            case LearningStage.AwaitingEpoch when packet.Type == IntegrityPackets.History:
                Refuses(_check.CheckHistory(LeaderHistory.Read(packet.Data)), notifiesLeader: true);
                break;
            case LearningStage.AwaitingPlan when packet.Type == OwnPackets.Rest:
                Rest();
                break;
            case LearningStage.AwaitingPlan or LearningStage.Synchronising when packet.Type is OwnPackets.CommittedMembers or OwnPackets.ProposedMembers:
                _configurations.ReceiveMembers(packet);
                break;
            case LearningStage.AwaitingPlan:
                BeginSynchronization(packet);
                break;
            case LearningStage.Synchronising or LearningStage.SavingHistory or LearningStage.AwaitingUpToDate:
                ReceiveHistory(packet);
                break;
            case LearningStage.Serving:
                ReceiveServing(packet);
                break;
            default:
                Peer.Violation(link, $"unexpected {packet.Type} packet in stage {Stage}");
                break;
        }
    }

    public override void EpochsSaved()
    {
        switch (Stage)
        {
            case LearningStage.SavingAccepted:
                Promise();
                break;
            case LearningStage.SavingHistory:
                InvariantException.Require(Peer.History.Persisted == Peer.History.Last, "The epoch was saved before its history.");
                InvariantException.Require(Peer.Epochs.Current == _epoch, "NEWLEADER was acknowledged before its epoch was saved.");
                Stage = LearningStage.AwaitingUpToDate;
                Acknowledge(Zxid.Create(_epoch, 0));
                break;
        }
    }

    /// <summary>Handles a packet of the broadcast phase.</summary>
    protected abstract void ReceiveServing(in QuorumPacketView packet);

    protected void Send(ref JuteWriter writer)
    {
        writer.Flush();
        Peer.Outbox.MarkDirty(Link!);
    }

    protected void Acknowledge(Zxid zxid)
    {
        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.Write(ref writer, QuorumPacketType.Ack, zxid);
        Send(ref writer);
    }

    protected void Violate(string detail) => Peer.Violation(Link!, detail);

    /// <summary>Leaves the leader and starts an election.</summary>
    protected void Lose(string reason)
    {
        if (State == PeerState.Observing && Stage == LearningStage.Serving)
            Peer.Masters.MoveOn();
        else if (State == PeerState.Observing)
            Peer.Masters.Fail();
        if (IsServing && _master is null)
            Peer.Note(PeerTraceKind.LeaderLost, _leader, reason);
        Peer.BecomeLooking($"{(_master is null ? "leader" : "observer master")} {Source}: {reason}");
    }

    /// <summary>
    /// Switches to the leader that a reconfiguration names. An observer with a master does not compare leaders, because the one from its
    /// election may be outdated. Its master closes the link if the leader changes.
    /// </summary>
    protected void Follow(long designated, string reason)
    {
        bool isAnother = _master is null && designated != _leader;
        if (isAnother || IsMisplaced)
            Peer.BecomeAppointed(designated, reason, isOrderly: isAnother && _leaderIsOwn);
    }

    // The role has changed, so this server must reconnect. A removed observer becomes a follower without a vote, as in Apache.
    private bool IsMisplaced => Peer.IsObserver != (State == PeerState.Observing);

    private void RestartDeadline() => _deadline = Peer.Now + (IsServing ? Peer.Options.SilenceMilliseconds : Peer.Options.InitMilliseconds);

    private void ReceiveEpoch(int epoch)
    {
        if (epoch < Peer.Epochs.Accepted)
        {
            Violate($"it proposed epoch {epoch}, but this server has accepted epoch {Peer.Epochs.Accepted}");
            return;
        }

        // A server that has never accepted an epoch has nothing to compare with, and may join an ensemble of any age.
        if (Peer.Epochs.Accepted > 0 && !Peer.IsPlausible(_leader, epoch))
        {
            Lose("its epoch is implausibly high");
            return;
        }

        if (Refuses(_check.CheckRoom()))
            return;

        _epoch = epoch;
        _promisedBefore = epoch == Peer.Epochs.Accepted;
        Stage = LearningStage.SavingAccepted;
        if (_promisedBefore)
            Promise();
        else
            Peer.Epochs.Save(epoch, Peer.Epochs.Current);
    }

    private void Promise()
    {
        InvariantException.Require(Peer.Epochs.Accepted >= _epoch, "An epoch was acknowledged before it was saved.");
        Stage = LearningStage.AwaitingPlan;

        // The leader must know this before ACKEPOCH, which it answers with the history.
        if (Peer.IsDiskFull)
            ReportDisk();

        // After a failed DIFF or TRUNC, report an empty log to get a snapshot. That holds for the same leader in any epoch, because it may
        // have no quorum without this server. Another leader is told the real end of the log.
        bool wantsSnapshot = Peer.SnapshotWantedIn != 0 && Peer.PromisedTo == _leader;
        if (!wantsSnapshot)
            Peer.SnapshotWantedIn = 0;
        Peer.PromisedTo = _leader;
        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.WriteAckEpoch(
            ref writer,
            wantsSnapshot ? Zxid.Zero : Peer.ReportedLast,
            _promisedBefore ? EpochPromise.MadeBefore : new EpochPromise(Peer.Epochs.Current));
        Send(ref writer);
    }
}
