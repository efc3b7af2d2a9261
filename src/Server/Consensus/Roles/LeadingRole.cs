using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Consensus.Liveness;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// The leader of one epoch. It dispatches packets and timers to the helper classes in <c>Leading</c>, and moves through ZAB's phases
/// (discovery, synchronization, broadcast). The helper classes never end the role themselves.
/// </summary>
internal sealed class LeadingRole : Role
{
    private readonly LeaderPhase _phase;
    private readonly LearnerSet _learners;
    private readonly LearnerMaster _master;
    private readonly EpochDiscovery _discovery;
    private readonly LearnerSynchronizer _synchronizer;
    private readonly Broadcaster _broadcaster;
    private readonly CommitTracker _commits;
    private readonly PingRounds _pings;
    private readonly LeaderHeartbeat _heartbeat;
    private readonly QuorumMonitor _quorum;
    private readonly LeaderTransfer _transfer;
    private readonly DiskPolicy _disks;
    private readonly DigestAudit _audit;

    // The last zxid when this server was elected. All entries up to it are committed when the leader is established.
    private readonly Zxid _initialLast;

    public LeadingRole(ZabPeer peer)
        : base(peer)
    {
        InvariantException.Require(peer.Log.IsDiskIdle, "A server cannot lead before its history is on disk.");
        _initialLast = peer.History.Last;
        (PeerContext context, History history, Membership membership) = (peer.Context, peer.History, peer.Membership);
        _phase = new LeaderPhase(context, membership, peer.Election, peer.Attempts);
        _learners = new LearnerSet(context, membership);
        _master = new LearnerMaster(context, history, membership);
        _audit = new DigestAudit(context, history, membership, peer.Guard, peer.Election, peer.Digests, _learners);
        _commits = new CommitTracker(MySid, history, peer.Epochs, membership, _learners);
        _quorum = new QuorumMonitor(context, membership, peer.Election, _phase, _learners);
        _pings = new PingRounds(context, history, membership, _learners, _master);
        _heartbeat = new LeaderHeartbeat(context, membership, peer.Election, peer.Heartbeats, _master, _learners);
        _disks = new DiskPolicy(context, history, membership, peer.FullDisks, _phase, _learners, _master);
        _discovery = new EpochDiscovery(context, peer.Log, membership, peer.Guard, peer.Votes, _phase, _learners, _master);
        _broadcaster = new Broadcaster(context, history, _learners, _master, _disks);
        _synchronizer = new LearnerSynchronizer(context, history, _phase, _learners, _master, _broadcaster, _disks, _audit);
        _transfer = new LeaderTransfer(context, history, membership, _phase, _learners, _master, _broadcaster);
        _learners.Removed += _transfer.AbandonIfNoCandidate;
    }

    public override PeerState State => PeerState.Leading;

    public override long NextTickAt =>
        Math.Min(Math.Min(_phase.Deadline, _pings.NextTickAt), Math.Min(_heartbeat.NextTickAt, _transfer.Deadline));

    public override bool IsInContact => !_heartbeat.IsQuorumOverdue;

    public IReadOnlyList<LearnerProgress> Learners => _learners.All;

    public bool HasQuorum => _quorum.HasQuorum;

    /// <summary>The leader's statistics, or null until it is established.</summary>
    public LeaderStatistics? Statistics => !_phase.IsEstablished ? null : new LeaderStatistics(
        _learners.Count,
        CountSynchronized(learner => !learner.IsObserver && Peer.Membership.IsVoter(learner.Link.Sid)),
        CountSynchronized(learner => !learner.IsObserver && !Peer.Membership.IsVoter(learner.Link.Sid)),
        CountSynchronized(static learner => learner.IsObserver),
        _pings.PendingSyncs,
        _phase.Since,
        _broadcaster.Sizes);

    private long MySid => Peer.Options.Sid;

    /// <summary>
    /// Whether commits wait for the leader's own disk, so that each member's limit on writes in flight slows its clients. A leader that
    /// has stopped proposing does not wait, because its backlog cannot grow.
    /// </summary>
    private bool WaitsForOwnDisk => MayPropose && Peer.IsDiskBacklogFull;

    public override void Enter()
    {
        _pings.ScheduleNext();
        _discovery.Begin();
    }

    public override void Leave()
    {
        _phase.HasEnded = true;
        _learners.Close();
    }

    public override void Arrived(PeerLink link)
    {
        if (_phase.HasEnded)
            return;

        LearnerProgress learner = link.Learner!;
        if (!IsPlausible(link.Sid, learner.AcceptedEpoch))
        {
            Context.Close(link, LinkCloseReason.Refused);
            return;
        }

        _quorum.Connected(link.Sid);
        _learners.DropPrevious(link.Sid);
        _commits.Forget(link.Sid);
        _pings.Forget(link.Sid);
        _learners.Add(learner);
        _discovery.Admit(learner);
    }

    public override void Lost(PeerLink link) => _learners.Remove(link);

    public override void Receive(PeerLink link, in QuorumPacketView packet)
    {
        if (_learners.Find(link) is not { } learner)
            return;

        learner.LastReceivedAt = Peer.Now;
        switch (packet.Type)
        {
            case QuorumPacketType.AckEpoch when learner.Stage == LearnerStage.AwaitingPromise:
                ReceivePromise(learner, packet);
                break;
            case QuorumPacketType.Ack when learner.Stage > LearnerStage.AwaitingHistoryAck:
                _commits.Acknowledge(learner, packet.Zxid, Peer.Now);
                break;
            case QuorumPacketType.Ack when learner.Stage == LearnerStage.AwaitingHistoryAck && packet.Zxid == Zxid.Create(_master.Epoch, 0):
                _commits.AcknowledgeHistory(learner);
                _synchronizer.Acknowledge(learner);
                EstablishWhenAcknowledged();
                break;
            case QuorumPacketType.Ack when learner.Stage >= LearnerStage.AwaitingPlan:
                // Apache up to 3.9.1 acknowledges synchronized entries from its log thread, even before NEWLEADER (ZOOKEEPER-4685).
                break;
            case QuorumPacketType.Ping when learner.Stage == LearnerStage.Active:
                _pings.ReceiveReply(learner, packet.Data);
                break;
            case QuorumPacketType.Request or QuorumPacketType.Revalidate when learner.Stage == LearnerStage.Active:
                ReceiveRequest(learner, packet);
                break;
            case ExtensionPackets.AskForLeadership when learner is { Stage: LearnerStage.Active, IsOwn: true }:
                TransferLeadershipTo(link.Sid);
                break;
            case ExtensionPackets.DiskFull or ExtensionPackets.DiskHasSpace when learner is { Stage: >= LearnerStage.AwaitingPromise, IsOwn: true }:
                learner.HasFullDisk = packet.Type == ExtensionPackets.DiskFull;
                Peer.FullDisks.Observe(link.Sid, learner.HasFullDisk);
                ApplyDiskPolicy();
                break;
            case IntegrityPackets.Digest or IntegrityPackets.Mismatch when learner is { Stage: LearnerStage.Active, IsOwn: true }:
                _audit.Receive(learner, packet);
                break;
            case IntegrityPackets.RefusesHistory when learner.IsOwn:
                _discovery.Reject(learner, $"it keeps its own data, which is committed up to {packet.Zxid}, instead of taking this leader's");
                break;
            default:
                Peer.Violation(link, $"unexpected {packet.Type} packet from a learner in stage {learner.Stage}");
                break;
        }
    }

    public override void EpochsSaved()
    {
        switch (_phase.Stage)
        {
            case LeadingStage.SavingAccepted:
                _discovery.RequestPromises();
                SaveCurrentWhenPromised();
                break;
            case LeadingStage.SavingCurrent:
                BeginSynchronization();
                break;
            default:
                // In other stages, the leader saves an epoch only when a voter has accepted a higher one.
                StepDown("a voter has accepted a higher epoch");
                break;
        }
    }

    public override void HistoryLocated(PeerLink link, Zxid? start)
    {
        if (_learners.Find(link) is { Stage: LearnerStage.Transferring } learner)
            _synchronizer.Plan(learner, new LocatedHistory(start));
    }

    public override void TransferDone(PeerLink link, Zxid upTo)
    {
        if (_learners.Find(link) is { Stage: LearnerStage.Transferring } learner)
            _synchronizer.Continue(learner, upTo);
    }

    private void ReceivePromise(LearnerProgress learner, in QuorumPacketView packet)
    {
        if (!_discovery.TryTakePromise(learner, packet))
            return;

        // A learner reports a full disk before its ACKEPOCH, so the absence of a report means that it has free space.
        Peer.FullDisks.Observe(learner.Link.Sid, learner.HasFullDisk);
        if (_phase.Stage >= LeadingStage.Synchronizing)
            _synchronizer.Plan(learner);
        else
            SaveCurrentWhenPromised();
        _discovery.SharePendingConfiguration(learner);
    }

    private void ReceiveRequest(LearnerProgress learner, in QuorumPacketView packet)
    {
        if (packet.Type == QuorumPacketType.Request)
            _broadcaster.Requester = learner.Link;
        else if (Peer.Options.HasObserverMasters && learner is { IsOwn: false, IsObserver: false })
            learner.ExpectOrderedResponse(packet.ReadData<RevalidateRequest>().SessionId);
        if (!_master.TryTake(learner, packet))
        {
            _learners.Drop(learner, LinkCloseReason.TooSlow,
                Invariant($"{learner.HeldBytes} bytes of its requests are queued after a sync request, which exceeds the limit"));
        }
    }

    private void SaveCurrentWhenPromised()
    {
        if (_discovery.HasPromises)
            _discovery.SaveCurrent();
    }

    private void BeginSynchronization()
    {
        InvariantException.Require(Peer.Epochs.Current == _master.Epoch, "Synchronization began before the leader had saved its epoch.");
        _phase.Enter(LeadingStage.Synchronizing);

        // Discard a reconfiguration that an earlier leader proposed but that is not in this server's log. It can never be committed.
        if (Peer.Membership.Proposed is { } unknown && new Zxid(unknown.Version) is { Counter: > 0 } version && version > _initialLast)
            Peer.Changes.Withdraw();

        // With reconfiguration enabled, the first leader gives the initial configuration a version, which later versions will exceed.
        if (Peer.Options.ReconfigEnabled && Peer.Membership.LastSeen.Version == 0)
            Peer.Changes.See(Peer.Membership.Committed.WithVersion(Zxid.Create(_master.Epoch, 0).Value), Peer.Outbox.Log.Entries.Count);
        UpdateQuorums();
        _commits.AcknowledgeOwn(Peer.History.Persisted);
        _pings.CountLeader();
        _synchronizer.Begin(Peer.Membership.NewTally());
        EstablishWhenAcknowledged();
    }

    private void EstablishWhenAcknowledged()
    {
        if (!_synchronizer.HasQuorum)
            return;

        InvariantException.Require(Peer.History.Persisted >= _initialLast, "A leader was established before its history was on disk.");
        _phase.Enter(LeadingStage.Established);
        Peer.History.Commit(_initialLast);
        Context.Note(PeerTraceKind.Established, MySid, Invariant($"epoch {_master.Epoch}, history up to {_initialLast}"));
        Peer.Election.Establish(_master.Epoch);
        if (Peer.Membership.Proposed is { } inherited)
        {
            Peer.Changes.Activate(inherited);
            UpdateQuorums();
        }

        Peer.SetStatus(new PeerStatus(PeerState.Leading, MySid, _master.Epoch, true, _initialLast) { SharedVersion = Peer.Options.ProtocolVersion });
        _synchronizer.Resume();

        // Skip the empty entry that tests whether a successor responds, because a follower has just acknowledged NEWLEADER.
        TransferIfRemoved(skipsProbe: true);
    }

    private void UpdateQuorums()
    {
        _commits.Reconfigure();
        _pings.Reconfigure();
    }

    private int CountSynchronized(Predicate<LearnerProgress> condition) =>
        _learners.All.Count(learner => learner.Stage >= LearnerStage.Synchronized && condition(learner));

    public bool MayPropose => _phase.MayPropose;

    public Zxid LastProposed => _master.LastProposed;

    public bool RefusesWrites => _disks.RefusesWrites;

    public bool HasSuccessor => _transfer.HasSuccessor(withFreeSpace: false);

    public bool IsTransferringLeadership => _transfer.IsPending;

    public string? TransferFailure => _transfer.Failure;

    /// <summary>Broadcasts an entry that is already in the outbox's log. Starts a new epoch before the zxid counter overflows.</summary>
    public void Propose(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        InvariantException.Require(MayPropose, "Only an established leader can propose.");
        _broadcaster.Propose(zxid, entry);
        if (zxid.Counter >= Peer.Options.CounterLimit)
            TransferLeadershipTo(MySid);
    }

    /// <summary>Proposes a reconfiguration. Until it is committed, it and all later entries need both the old and the new quorum.</summary>
    public void ProposeConfiguration(Zxid zxid, ReadOnlySpan<byte> entry, QuorumConfiguration next)
    {
        InvariantException.Require(Peer.Membership.Proposed is null, "A reconfiguration was proposed while another was in progress.");
        InvariantException.Require(next.Version == zxid.Value, "A configuration's version must be the zxid of its proposal.");

        // The configuration is saved before its entry, which is the last one in the outbox.
        Peer.Changes.See(next, Peer.Outbox.Log.Entries.Count - 1);
        _commits.ReconfigurationZxid = zxid;
        UpdateQuorums();
        Propose(zxid, entry);
        _phase.IsLeaving = !_commits.CanLeadUnder(next);
    }

    public bool HasQuorumOf(QuorumConfiguration configuration) => _learners.FormQuorumOf(configuration) && _phase.IsEstablished;

    public bool CanAllRead(QuorumConfiguration next) => SecureAddressSupport.Allows(next, Peer.Membership.Committed, _learners, Peer.Context);

    public void ConfirmSync(PeerLink? link)
    {
        if (_phase.IsEstablished)
            _pings.AddSync(link?.Learner);
    }

    public bool TransferLeadershipTo(long? successor) => _transfer.TryBegin(successor, skipsProbe: successor == MySid);

    public void ApplyDiskPolicy()
    {
        if (MayPropose && _disks.Apply(Peer.IsDiskFull && _transfer.HasSuccessor(withFreeSpace: true)))
            TransferLeadershipTo(null);
    }

    public override void Persisted()
    {
        // The leader appends nothing during discovery.
        if (_phase.Stage < LeadingStage.Synchronizing)
            return;

        _commits.AcknowledgeOwn(Peer.History.Persisted);
        _disks.Persisted();
    }

    public override void CompleteIteration()
    {
        _transfer.PauseIfProbed();
        CommitAcknowledged();
        if (_phase.HasEnded)
            return;

        if (_phase.IsEstablished && _audit.Step() is { } diverged)
        {
            Peer.BecomeDiverged(diverged);
            return;
        }

        _pings.ServeSyncs();
        DropLaggingLearners();
        if (_transfer.FindReadySuccessor() is { } successor)
            TransferTo(successor);
    }

    public override void Tick()
    {
        if (Peer.Now >= _phase.Deadline)
        {
            StepDown(_phase.ExplainTimeout(_learners), PeerTraceKind.CannotLead);
            return;
        }

        if (_heartbeat.SendIfDue(_pings.Round) && _phase.IsEstablished && _heartbeat.HasLostQuorum())
        {
            LoseQuorum("no heartbeat from", _heartbeat.IsSilent);
            return;
        }

        _transfer.AbandonIfOverdue();
        if (Peer.Now < _pings.NextTickAt)
            return;

        _pings.ScheduleNext();
        DropUnresponsiveLearners();
        if (_phase.Stage >= LeadingStage.Synchronizing)
            _synchronizer.PlanWaiting();
        _pings.KeepWaitingLearnersAlive();
        if (!_phase.IsEstablished)
            return;

        TransferIfRemoved(skipsProbe: false);
        if (_quorum.HasTimedOut())
        {
            LoseQuorum("no connection to", _quorum.IsMissing);
            return;
        }

        _pings.SendRound();
        ApplyDiskPolicy();
        YieldIfDiskStalls();
    }

    /// <summary>Pings the learners after this process was paused, so that they can reply before any timeout is checked.</summary>
    public void ResumeAfterPause()
    {
        _pings.SendRoundIfOverdue();
        _heartbeat.SendIfDue(_pings.Round);
    }

    public void Observe(long sid, in ElectionNotification notification)
    {
        if (!_quorum.RulesOutQuorum(sid, notification))
            return;

        if (_phase.IsEstablished)
            LoseQuorum("a new election was started by", _quorum.HasDefected);
        else
            StepDown("too many voters are unreachable or are electing another leader");
    }

    /// <summary>
    /// Commits the entries that a quorum has fsynced. After committing a reconfiguration it checks again, because later entries then need
    /// only a quorum of the new configuration.
    /// </summary>
    private void CommitAcknowledged()
    {
        while (_phase is { IsEstablished: true, HasEnded: false } && _commits.QuorumZxid is var zxid && zxid > Peer.History.Committed)
        {
            if (WaitsForOwnDisk)
            {
                if (Peer.SlowDisk.IsStalled)
                    TransferLeadershipTo(null);
                return;
            }

            InvariantException.Require(_commits.IsDurable(zxid), "An entry was committed before a quorum had fsynced it.");
            if (zxid != _commits.ReconfigurationZxid)
            {
                _broadcaster.Commit(zxid, activation: null);
                _synchronizer.Resume();
                return;
            }

            long designated = _commits.DesignateLeader();
            _broadcaster.Commit(zxid, new ActivationHeader(designated));
            ActivateConfiguration(designated);
        }
    }

    private void ActivateConfiguration(long designated)
    {
        Peer.Changes.Activate(Peer.Membership.Proposed!);
        _commits.ReconfigurationZxid = Zxid.Zero;
        UpdateQuorums();
        bool isGraceful = Peer.History.Committed == Peer.History.Last;
        if (designated != MySid)
            Peer.BecomeAppointed(designated, Invariant($"the new configuration makes server {designated} the leader"), isGraceful);
        else if (_phase.IsLeaving)
            StepDown("the new configuration requires a different leader, and no eligible successor is connected");
        else
            _synchronizer.Resume();
    }

    private void DropUnresponsiveLearners()
    {
        for (int i = _learners.Count - 1; i >= 0; i--)
        {
            if (_master.FindReasonToDrop(_learners[i]) is { } reason)
                _learners.Drop(_learners[i], LinkCloseReason.TooSlow, reason);
        }
    }

    private void DropLaggingLearners()
    {
        while (_master.Backlog.FindExcessive(_learners) is { } slowest)
        {
            _learners.Drop(slowest, LinkCloseReason.TooSlow,
                Invariant($"it has the largest backlog ({slowest.WaitingBytes} bytes), and the total for non-voting members exceeds the limit"));
        }

        while (_phase.IsEstablished
            && ReplicationLag.FindFollowerToDrop(Peer.Options, Peer.History, Peer.Membership, _learners) is { } slowest)
        {
            _learners.Drop(slowest, LinkCloseReason.TooSlow,
                Invariant($"it lags by {slowest.WaitingBytes} bytes, which exceeds the memory for lagging followers, and the other members form a ")
                + "quorum without it. It catches up when it reconnects");
        }
    }

    /// <summary>Transfers leadership if a reconfiguration from an earlier epoch has removed this leader from the voters.</summary>
    private void TransferIfRemoved(bool skipsProbe)
    {
        if (!Peer.Membership.Committed.IsParticipant(MySid) && _commits.ReconfigurationZxid == Zxid.Zero)
            _transfer.TryBegin(null, skipsProbe);
    }

    /// <summary>
    /// Gives up leadership if the leader's disk stalls, as a follower with such a disk would be disconnected. It starts a
    /// transfer after <c>syncLimit</c> and steps down after twice that time, unless the other voters cannot form a quorum.
    /// </summary>
    private void YieldIfDiskStalls()
    {
        long limit = Peer.Options.SilenceMilliseconds;
        (Zxid entry, long age) = _disks.PendingWrite;
        if (age <= limit || !_phase.OthersMayFormQuorum())
            return;

        if (age > 2 * limit)
            StepDown(Invariant($"the write of {entry} to the local disk has been pending for {age} ms; check the disk"));
        else
            TransferLeadershipTo(null);
    }

    private void TransferTo(long successor)
    {
        InvariantException.Require(Peer.History.Committed == Peer.History.Last, "Leadership was transferred with uncommitted proposals.");
        if (_transfer.NeedsElection)
        {
            StepDown("transferring leadership through an election");
            return;
        }

        _learners.AnnounceSuccessor(successor);
        Peer.BecomeAppointed(successor, Invariant($"transferring leadership to server {successor}"), isGraceful: true);
    }

    /// <summary>
    /// Steps down, and lets another member win if the others can elect one. Votes can cross a link that data cannot, so this server would
    /// otherwise win again, with the newest log or the highest id.
    /// </summary>
    private void LoseQuorum(string cause, Func<long, bool> isMissing)
    {
        if (_phase.OthersMayFormQuorum())
            Peer.Election.FailToLead();
        StepDown($"{cause} {PeerTrace.NameServers([.. Peer.Election.Electorate.Voters.Where(isMissing)])}", PeerTraceKind.QuorumLost);
    }

    private void StepDown(string reason, PeerTraceKind kind = PeerTraceKind.SteppedDown)
    {
        Context.Note(kind, MySid, reason);
        Peer.BecomeLooking(reason);
    }
}
