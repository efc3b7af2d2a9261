using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Liveness;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// The base of followers and observers: connects to the leader, and runs the learner's side of discovery and synchronization. As in Apache
/// ZooKeeper 3.9.3, the history is made durable first, then the current epoch, and only then is NEWLEADER acknowledged.
/// </summary>
internal abstract class LearnerRole : Role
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
    private int _leaderVersion;
    private bool _promisedBefore;

    private bool _refusesWrites;

    protected LearnerRole(ZabPeer peer, long leader, long? master = null)
        : base(peer)
    {
        (_leader, _master) = (leader, master);
        _check = new LeaderCheck(peer.Context, peer.Log, peer.Guard, peer.Election, peer.Votes, Source);
        _configurations = new LeaderConfigurations(peer.Context, peer.History, peer.Membership, peer.Changes, leader);
        _receiver = new HistoryReceiver(peer.Options, peer.Outbox, peer.Log, peer.Guard, _check, _configurations, master is not null);
        _watch = new LeaderWatch(leader, master is null ? peer.Heartbeats.TimeoutFor(leader) : 0);
    }

    public override long NextTickAt => Math.Min(Peer.Admission.NextTickAt, Math.Min(_deadline, _watch.NextTickAt));

    public override bool IsInContact => Stage > LearningStage.AwaitingEpoch && !_watch.IsOverdue;

    protected LearningStage Stage { get; private set; }

    /// <summary>The link to the leader or observer master, once connected.</summary>
    protected PeerLink? Link { get; private set; }

    protected Zxid SynchronizedTo => _receiver.SynchronizedTo;

    private long Source => _master ?? _leader;

    public override void Enter()
    {
        RestartDeadline();
        _watch.Restart(Peer.Now);
        Peer.Outbox.Network.Add(new NetworkCommand(_master is null ? NetworkCommandKind.Connect : NetworkCommandKind.ConnectAsObserver, Source));
    }

    public override void Leave()
    {
        if (Link is null)
            return;

        // Free a received snapshot whose installation was not requested yet. No other code would, and it is as large as a whole tree.
        if (_receiver.IsSnapshot && Stage == LearningStage.Synchronizing)
            Peer.Outbox.Transfers.Add(new TransferCommand(TransferKind.DiscardSnapshot, Link));
        Context.Close(Link, LinkCloseReason.RoleChanged);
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

        // The leader's machine may still accept connections, so mark it unreachable here, or the election would wait for its vote.
        Peer.Election.SetReachable(Source, isReachable: false, Peer.Now);
        Lose(isSilent ? Invariant($"no heartbeat for {_watch.Timeout} ms") : $"timed out waiting for a packet in stage {Stage}");
    }

    /// <summary>
    /// Handles an election notification. If it shows that the chosen leader is in another election, this server abandons that leader now,
    /// because the leader may not have accepted the connection yet and so might not close it.
    /// </summary>
    public void Observe(long sid, in ElectionNotification notification)
    {
        if (sid != _leader)
            return;

        // The leader's heartbeat timeout may be known only now: other servers' votes can end the election before the winner's own
        // notification, which carries the timeout, arrives.
        if (_master is null && _watch.Timeout != Peer.Heartbeats.TimeoutFor(_leader))
            _watch = new LeaderWatch(_leader, Peer.Heartbeats.TimeoutFor(_leader));
        if (!_watch.Observe(notification, Peer.Election.Current.Round, Peer.Now) && Stage <= LearningStage.AwaitingEpoch)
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
                ReceiveLeaderInfo(packet);
                break;
            case LearningStage.AwaitingEpoch when packet.Type == IntegrityPackets.History:
                LeaveIfRefused(_check.CheckHistory(LeaderHistory.Read(packet.Data)), notifiesLeader: true);
                break;
            case LearningStage.AwaitingPlan when packet.Type == ExtensionPackets.SuspendLearner:
                SuspendLearner();
                break;
            case LearningStage.AwaitingPlan or LearningStage.Synchronizing when packet.Type is ExtensionPackets.CommittedMembers or ExtensionPackets.ProposedMembers:
                _configurations.ReceiveMembers(packet);
                break;
            case LearningStage.AwaitingPlan:
                BeginSynchronization(packet);
                break;
            case LearningStage.Synchronizing or LearningStage.SavingHistory or LearningStage.AwaitingUpToDate:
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

    protected void ReportViolation(string detail) => Peer.Violation(Link!, detail);

    protected void Lose(string reason)
    {
        if (State == PeerState.Observing && Stage == LearningStage.Serving)
            Peer.Masters.RotateMaster();
        else if (State == PeerState.Observing)
            Peer.Masters.Fail();
        if (IsServing && _master is null)
            Context.Note(PeerTraceKind.LeaderLost, _leader, reason);
        Peer.BecomeLooking(Invariant($"{(_master is null ? "leader" : "observer master")} {Source}: {reason}"));
    }

    /// <summary>
    /// Reconnects after a reconfiguration, if it names another leader or changes this server's role. An observer that is connected to an
    /// observer master ignores the named leader, because the observer may not know who currently leads. The observer master closes the link
    /// if the leader changes.
    /// </summary>
    protected void Follow(long designated, string reason)
    {
        bool isAnother = _master is null && designated != _leader;
        if (isAnother || IsMisplaced)
            Peer.BecomeAppointed(designated, reason, isGraceful: isAnother && LeaderIsCoordination);
    }

    private bool LeaderIsCoordination => _leaderVersion >= LearnerInfo.OwnVersion;

    // Whether the member list now gives this server a different role, so that it must reconnect. As in Apache, a removed observer becomes a
    // non-voting follower.
    private bool IsMisplaced => Peer.IsObserver != (State == PeerState.Observing);

    private void RestartDeadline() => _deadline = Peer.Now + (IsServing ? Peer.Options.SilenceMilliseconds : Peer.Options.InitMilliseconds);

    private void ReceiveLeaderInfo(in QuorumPacketView packet)
    {
        int version = packet.ReadData<LeaderInfo>().ProtocolVersion;
        if (LearnerInfo.IsRetired(version))
        {
            Context.Report(PeerTraceKind.CannotFollow, Source, LearnerAdmission.RetiredRelease);
            Peer.Attempts.RefuseLeader(Peer.Now);
            Lose(LearnerAdmission.RetiredRelease);
            return;
        }

        _leaderVersion = version;
        ReceiveEpoch(packet.Zxid.Epoch);
    }

    private void ReceiveEpoch(int epoch)
    {
        if (epoch < Peer.Epochs.Accepted)
        {
            ReportViolation(Invariant($"it proposed epoch {epoch}, but this server has accepted epoch {Peer.Epochs.Accepted}"));
            return;
        }

        // A server that has never accepted an epoch skips this check, because it must be able to join an ensemble at any epoch.
        if (Peer.Epochs.Accepted > 0 && !IsPlausible(_leader, epoch))
        {
            Lose("its epoch is implausibly high");
            return;
        }

        if (LeaveIfRefused(_check.CheckQuarantineSpace()))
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

        // Report a full disk before ACKEPOCH, because the leader responds to ACKEPOCH by sending its history.
        if (Peer.IsDiskFull)
            ReportDisk();

        // After a failed DIFF or TRUNC, report an empty log, so that the leader sends a snapshot. Do so even if the same leader has since
        // started a new epoch, because that leader may have no quorum without this server. Report the real last zxid to any other leader.
        bool wantsSnapshot = Peer.Guard.SnapshotWantedIn != 0 && Peer.Epochs.PromisedTo == _leader;
        if (!wantsSnapshot)
            Peer.Guard.SnapshotWantedIn = 0;
        Peer.Epochs.PromisedTo = _leader;
        Zxid last = Peer.Election.Outcome is { Abstains: true } ? Vote.Untrusted : wantsSnapshot ? Zxid.Zero : Peer.Guard.ReportedLast;
        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.WriteAckEpoch(
            ref writer,
            last,
            _promisedBefore ? EpochPromise.MadeBefore : new EpochPromise(Peer.Epochs.Current));
        Send(ref writer);
    }

    public override void SnapshotLoaded(PeerLink link, in IdentityView identity)
    {
        if (link != Link || !_receiver.IsSnapshot || LeaveIfRefused(_check.CheckTree(identity)))
            return;

        _receiver.SnapshotLoaded();
        RestartDeadline();
        SaveEpochWhenComplete();
    }

    public override void Truncated()
    {
        _receiver.Truncated();
        SaveEpochWhenComplete();
    }

    public override void TruncationFailed()
    {
        Peer.Guard.SnapshotWantedIn = _epoch;
        Lose("cannot truncate the log at the requested zxid; requesting a snapshot instead");
    }

    private void BeginSynchronization(in QuorumPacketView packet)
    {
        Stage = LearningStage.Synchronizing;

        // Suspend the deadline: until the snapshot's first bytes arrive, the transport enforces the timeout.
        if (!LeaveIfFailed(_receiver.Begin(Link!, packet)) && _receiver.IsSnapshot)
            _deadline = long.MaxValue;
    }

    private void ReceiveHistory(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.NewLeader when Stage == LearningStage.Synchronizing:
                if (packet.Zxid != Zxid.Create(_epoch, 0))
                    ReportViolation(Invariant($"received NEWLEADER for {packet.Zxid}, but the agreed epoch is {_epoch}"));
                else if (!LeaveIfFailed(_receiver.ReceiveNewLeader(packet)))
                    SaveEpochWhenComplete();
                break;
            case QuorumPacketType.UpToDate when Stage == LearningStage.AwaitingUpToDate:
                BeginService();
                break;
            case QuorumPacketType.UpToDate or QuorumPacketType.NewLeader:
                ReportViolation($"unexpected {packet.Type} packet in stage {Stage}");
                break;
            default:
                if (!LeaveIfFailed(_receiver.Receive(packet)) && Stage == LearningStage.AwaitingUpToDate)
                    _receiver.TakeLaterCommits();
                break;
        }
    }

    /// <summary>
    /// Once the leader's whole history has arrived, saves the current epoch, which reaches the disk after that history. NEWLEADER is
    /// acknowledged only when both are on disk, and no proposal is acknowledged before NEWLEADER (ZOOKEEPER-3911, 4643, 4646, 4785).
    /// </summary>
    private void SaveEpochWhenComplete()
    {
        if (!_receiver.TryComplete())
            return;

        Stage = LearningStage.SavingHistory;
        RestartDeadline();
        Peer.Epochs.Save(Math.Max(Peer.Epochs.Accepted, _epoch), _epoch);
    }

    private void BeginService()
    {
        Stage = LearningStage.Serving;
        Acknowledge(Zxid.Create(_epoch, 0));
        _receiver.Finish();
        Peer.Guard.SnapshotWantedIn = 0;
        Peer.Masters.Succeed();
        Peer.Election.Establish(_epoch);
        _configurations.ActivateAnnounced();
        RestartDeadline();
        if (Peer.IsDiskFull)
            ReportDisk();
        int shared = Math.Min(_leaderVersion, Peer.Options.ProtocolVersion);
        Peer.SetStatus(new PeerStatus(State, _leader, _epoch, true, Peer.History.Committed, LeaderIsCoordination) { Master = _master, SharedVersion = shared });
        Follow(_receiver.DesignatedLeader ?? _leader, "the configuration changed during synchronization");
    }

    private bool LeaveIfFailed((SyncFailure Kind, string Reason)? failure)
    {
        if (failure is not { } found)
            return false;

        if (found.Kind == SyncFailure.Violation)
            ReportViolation(found.Reason);
        else if (found.Kind == SyncFailure.Refused)
            LeaveIfRefused(found.Reason);
        else
            Lose(found.Reason);
        return true;
    }

    private bool LeaveIfRefused(string? reason, bool notifiesLeader = false)
    {
        if (reason is null)
            return false;

        if (notifiesLeader || LeaderIsCoordination)
            IntegrityPackets.Send(Peer.Outbox, Link!, IntegrityPackets.RefusesHistory, Peer.History.Agreed);
        Peer.Attempts.RefuseLeader(Peer.Now);
        Lose(reason);
        return true;
    }

    /// <summary>Whether UPTODATE has arrived.</summary>
    public bool IsServing => Stage == LearningStage.Serving;

    public virtual void Forward(in ForwardedRequestHeader header, ReadOnlySpan<byte> record, IReadOnlyList<AuthId>? identities, Zxid? asOf)
    {
        FrameBuffer output = Link!.Output;
        int start = output.Length;
        var writer = new JuteWriter(output);
        QuorumPacketWriter.WriteRequest(ref writer, header, record, identities);
        Send(ref writer);
        if (LeaderIsCoordination && asOf is { } known)
            ExtensionPackets.WriteAsOf(output, start, known);
    }

    /// <summary>Asks the leader to transfer leadership to this server.</summary>
    /// <returns>False if the leader is an Apache server, or this server cannot lead.</returns>
    public bool TryAskForLeadership()
    {
        if (!IsServing || !LeaderIsCoordination || Peer.Membership.LastSeen.WeightOf(Peer.Options.Sid) == 0)
            return false;

        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.Write(ref writer, ExtensionPackets.AskForLeadership, QuorumPacketWriter.NoZxid);
        Send(ref writer);
        return true;
    }

    /// <summary>
    /// Whether client writes are rejected for lack of disk space. A Coordination leader decides this for all members. Under an Apache
    /// leader, this server rejects writes while its own disk is nearly full.
    /// </summary>
    public bool RefusesWrites => LeaderIsCoordination ? _refusesWrites : Peer.IsDiskFull;

    /// <summary>Tells a Coordination leader whether this server's disk is nearly full.</summary>
    public void ReportDisk()
    {
        if (!LeaderIsCoordination || Stage < LearningStage.AwaitingPlan)
            return;

        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.Write(ref writer, Peer.IsDiskFull ? ExtensionPackets.DiskFull : ExtensionPackets.DiskHasSpace, QuorumPacketWriter.NoZxid);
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
    /// Restarts the timeouts when any bytes arrive from the leader. While a large proposal is arriving, the leader's pings are queued after
    /// it, so a follower sends an election notification to show that it is alive. An unrequested ping reply would be unsafe: the leader
    /// would take it for the reply to a queued ping, and answer a <c>sync</c> request too early.
    /// </summary>
    public override void BytesArrived(PeerLink link)
    {
        if (link != Link)
            return;

        _watch.Restart(Peer.Now);
        RestartDeadline();
        if (State == PeerState.Following && _watch.TakeOverdueResponse(Peer.Now))
            Peer.Election.Announce(_leader);
    }

    protected void ReceiveCommon(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.Ping:
                RespondToPing(packet.Zxid);
                break;
            case QuorumPacketType.Revalidate:
                Peer.Statistics.Revalidations++;
                Context.Events.Revalidated(packet.ReadData<RevalidateResponse>());
                break;
            case QuorumPacketType.Sync:
                Context.Events.SyncAnswered();
                break;
            case ExtensionPackets.LeadershipTransfer:
                long successor = packet.ReadData<ActivationHeader>().DesignatedLeader;
                Peer.BecomeAppointed(successor, Invariant($"leader {_leader} is transferring leadership to server {successor}"), isGraceful: true);
                break;
            case ExtensionPackets.RefuseWrites or ExtensionPackets.AcceptWrites:
                _refusesWrites = packet.Type == ExtensionPackets.RefuseWrites;
                break;
            case ExtensionPackets.SuspendLearner:
                SuspendLearner();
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
                Context.Note(PeerTraceKind.Violation, _leader, $"ignored an unexpected {packet.Type} packet");
                break;
        }
    }

    /// <summary>Whether the leader's heartbeats have timed out. The timer restarts while this server is unable to receive them.</summary>
    private bool IsLeaderSilent()
    {
        if (Peer.Now < _watch.NextTickAt)
            return false;

        // Connecting can be slow, for example if a DNS server is down. So each failed attempt gives the next attempt more time.
        bool isConnecting = Link is null && Peer.Attempts.Failures > 0
            && Peer.Now < _deadline - Peer.Options.InitMilliseconds + Peer.Attempts.StepLimit;
        bool isNotReading = Link is not null && Peer.IsDiskBehind(Link);
        if (!isConnecting && !isNotReading)
            return _watch.HasExpired(Peer.Now);

        if (isNotReading)
            Peer.Election.Announce(_leader);
        _watch.Restart(Peer.Now);
        return false;
    }

    /// <summary>Suspends this member, because its disk is full and the leader has a quorum without it.</summary>
    private void SuspendLearner()
    {
        // The disk has free space again, so do not suspend. The leader will learn that, or close the link so that this server reconnects.
        if (!Peer.IsDiskFull)
            return;

        Peer.Election.Establish(_epoch);
        Peer.BecomeSuspended(
            Invariant($"pausing until disk space is freed: the disk is nearly full, and leader {_leader} has a quorum without this server"));
    }

    /// <summary>Logs the next entry, or closes the link if it is out of order.</summary>
    protected bool Take(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (!History.IsSuccessor(Peer.History.Last, zxid))
        {
            ReportViolation($"received {zxid} out of order after {Peer.History.Last}");
            return false;
        }

        _configurations.LookForConfiguration(entry);
        Peer.Log.Append(zxid, entry);
        return true;
    }

    /// <summary>Activates a committed reconfiguration, and follows the leader that it names.</summary>
    protected void Activate(ActivationHeader header)
    {
        if (Peer.Membership.Proposed is { } proposed)
            Peer.Changes.Activate(proposed);
        Follow(header.DesignatedLeader, Invariant($"the new configuration makes server {header.DesignatedLeader} the leader"));
    }

    private void RespondToPing(Zxid zxid)
    {
        var writer = new JuteWriter(Link!.Output);
        QuorumPacketWriter.WritePingReply(ref writer, zxid, Context.Events.TakeTouches());
        Send(ref writer);
        _watch.NoteResponse(Peer.Now);
    }
}
