using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Consensus.Liveness;
using Coordination.Server.Consensus.Roles;

namespace Coordination.Server.Consensus;

/// <summary>
/// One ensemble member, as a deterministic state machine that implements Apache ZooKeeper's ZAB protocol and does no I/O. In each event
/// loop iteration the server calls <see cref="BeginIteration"/>, the input methods, <see cref="CompleteIteration"/> and
/// <see cref="TryDeliver"/>, and then runs the commands in <see cref="Outbox"/>. The current <see cref="Role"/> handles most inputs. The
/// roles' helper classes do not reference this class.
/// </summary>
internal sealed class ZabPeer : IPeer
{
    // One or two failed attempts to follow a leader are common during startup and failover, and do not deserve a warning.
    private const int FailuresBeforeWarning = 3;

    private readonly MemberListGuard _lists;
    private Role _role;
    private long _roleSince;
    private bool _isStarted;

    public ZabPeer(ZabOptions options, ZabStart start, ZabOutbox outbox, IPeerEvents events)
    {
        Context = new PeerContext(options, outbox, events);
        CommitRecord record = start.Record ?? CommitRecord.None;
        Log = new PeerLog(options, start, record.Committed, outbox);
        Guard = new HistoryGuard(Context, History, record, start);
        Digests = new DigestProbe(outbox, Guard);
        Membership = new Membership(start.Configuration);
        if (start.Proposed is { } proposed)
            Membership.Propose(proposed);
        Election = new LeaderElection(ElectionOptions.From(options) with { MayHaveLostData = start.MayHaveLostData }, Membership.ToElectorate());
        SizeLimit = new ApacheSizeLimit(Context, Membership);
        SizeLimit.Update();
        Changes = new MembershipChanges(Context, Membership, Election, SizeLimit);
        Admission = new LearnerAdmission(Context, Membership, Election, SizeLimit);
        _lists = new MemberListGuard(Context, Log, Membership, Guard, Election, start.MayBootstrap, BecomeLooking);
        RestoreJoin join = new(Context, Log, Membership, Guard, start.IsJoined ? start.CurrentEpoch : null, BecomeLooking);
        ForeignExclusion exclusion = new(Context, Membership, Guard, BecomeLooking);
        Votes = new VoteFilter(Context, History, Membership, Guard, Election, _lists, join, exclusion);
        Masters = new MasterChoice(options.Sid);
        Heartbeats = new Heartbeats(options.HeartbeatTimeout);
        Attempts = new RoleAttempts(options);
        SlowDisk = new SlowDiskDetector(Context, History);
        _role = new LookingRole(this);
    }

    public ZabOptions Options => Context.Options;

    public ZabOutbox Outbox => Context.Outbox;

    public History History => Log.History;

    public bool IsTrusted => Guard.IsTrusted;

    /// <summary>Whether this member's tree may differ from the ensemble's. If so, not even read-only clients may read it.</summary>
    public bool IsKeptOut => !IsTrusted || Guard.Has(HistoryTraits.KeptOut) || Election.Awaited is not null;

    public HistoryGuard Guard { get; }

    public DigestProbe Digests { get; }

    public SlowDiskDetector SlowDisk { get; }

    public Epochs Epochs => Log.Epochs;

    public Membership Membership { get; }

    public LeaderElection Election { get; }

    public long Now => Context.Now;

    public PeerStatus Status => Context.Status;

    public bool MayPropose => _role is LeadingRole { MayPropose: true };

    /// <summary>Whether this server still leads, but too few followers are connected to commit anything.</summary>
    public bool LeadsWithoutQuorum => _role is LeadingRole leading && !leading.HasQuorum;

    /// <summary>False in an election, and once the leader, or a leader's quorum, has been silent for half the heartbeat timeout.</summary>
    public bool IsInContact => _role.IsInContact;

    public LeaderStatistics? LeaderStatistics => (_role as LeadingRole)?.Statistics;

    public ApacheSizeLimit SizeLimit { get; }

    public PeerStatistics Statistics => Context.Statistics;

    /// <summary>The learners of this leader or observer master.</summary>
    public IReadOnlyList<LearnerProgress> Learners => (_role as LeadingRole)?.Learners ?? ObserverMaster?.Observers ?? [];

    public ObserverMaster? ObserverMaster => (_role as FollowingRole)?.Observers;

    /// <summary>Whether this server leads and a follower could take over without an election.</summary>
    public bool HasSuccessor => _role is LeadingRole leading && leading.HasSuccessor;

    public bool IsTransferringLeadership => _role is LeadingRole { IsTransferringLeadership: true };

    /// <summary>Why this leader's last leadership transfer failed, or null.</summary>
    public string? TransferFailure => (_role as LeadingRole)?.TransferFailure;

    public Zxid LastProposed => _role is LeadingRole leading ? leading.LastProposed : History.Last;

    public Zxid LastCommitted => History.Committed;

    /// <summary>When <see cref="Tick"/> is next due, in monotonic milliseconds.</summary>
    public long NextTickAt => Math.Min(_role.NextTickAt, SlowDisk.NextCheckAt);

    /// <summary>Whether this server's free disk space is below the reserve (<c>coordination.diskReserveInKb</c>).</summary>
    public bool IsDiskFull => FullDisks.Contains(Options.Sid);

    /// <inheritdoc cref="ReplicationLag.IsDiskBacklogFull"/>
    public bool IsDiskBacklogFull => ReplicationLag.IsDiskBacklogFull(Options, History);

    /// <summary>Whether clients' writes are rejected, because too many members' disks are nearly full.</summary>
    public bool RefusesWrites => _role switch
    {
        LeadingRole leading => leading.RefusesWrites,
        LearnerRole learner => learner.RefusesWrites,
        _ => false,
    };

    internal bool IsObserver => Membership.IsObserver(Options);

    internal PeerContext Context { get; }

    internal PeerLog Log { get; }

    internal MembershipChanges Changes { get; }

    internal FullDisks FullDisks { get; } = new();

    internal LearnerAdmission Admission { get; }

    internal Heartbeats Heartbeats { get; }

    internal RoleAttempts Attempts { get; }

    internal MasterChoice Masters { get; }

    internal VoteFilter Votes { get; }

    /// <inheritdoc cref="ReplicationLag.IsDiskBehind"/>
    public bool IsDiskBehind(PeerLink link) => ReplicationLag.IsDiskBehind(Context, Log, link);

    public bool TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> entry) => History.TryDeliver(out zxid, out entry);

    internal void Violation(PeerLink link, string detail)
    {
        Context.Close(link, LinkCloseReason.Violation, detail);
        Admission.Forget(link);
        _role.Lost(link);
    }

    internal void SetStatus(in PeerStatus status)
    {
        Context.Status = status;
        if (status.IsEstablished)
        {
            Guard.MayDiscard = false;
            Guard.Set(HistoryTraits.RefusedLeader | HistoryTraits.KeptOut | HistoryTraits.Foreign, isSet: false);
            Attempts.Establish(Now);
        }

        if (status.IsEstablished && _role is LearnerRole)
        {
            Statistics.SyncTime.Add(Now - _roleSince);
            if (status.Master is null)
                SizeLimit.Identify(status.Leader, status.LeaderIsCoordination);
        }

        Context.Events.StatusChanged(status);
    }

    public void BeginIteration(long now)
    {
        Context.Now = now;
        if (_isStarted)
            return;

        (_isStarted, _roleSince) = (true, now);
        _role.Enter();
        AdvanceElection();
    }

    /// <summary>Commits entries and sends packets in response to this iteration's inputs. Call <see cref="TryDeliver"/> next.</summary>
    public void CompleteIteration()
    {
        _role.CompleteIteration();
        AdvanceElection();
    }

    public void Tick()
    {
        _role.Tick();
        AdvanceElection();
    }

    /// <summary>
    /// Call this instead of <see cref="Tick"/> after the server process has been paused. The learners were not pinged during the pause, so
    /// they and their sessions must not be timed out yet.
    /// </summary>
    public void ResumeAfterPause() => (_role as LeadingRole)?.ResumeAfterPause();

    /// <summary>Reports whether this server's free disk space is below the reserve (<c>coordination.diskReserveInKb</c>).</summary>
    public void SetDiskFull(bool isFull)
    {
        FullDisks.Observe(Options.Sid, isFull);
        if (_role is LearnerRole learner)
            learner.ReportDisk();
        else if (_role is LeadingRole leading)
            leading.ApplyDiskPolicy();
        else if (_role is DiskFullRole && !isFull)
            BecomeLooking("the disk has enough free space again");
        AdvanceElection();
    }

    /// <summary>Reports whether a server's election port is reachable.</summary>
    public void SetReachable(long sid, bool isReachable)
    {
        Election.SetReachable(sid, isReachable, Now);
        if (!isReachable && _role is DiskFullRole suspended)
            suspended.HandleUnreachable(sid);
        AdvanceElection();
    }

    /// <summary>Reports an incoming connection. Its first packet identifies the learner.</summary>
    public void LearnerArrived(PeerLink link)
    {
        InvariantException.Require(link.IsIncoming, "A learner's connection must be an incoming connection.");
        link.ArrivedAt = Now;
    }

    public void LeaderReached(PeerLink link) => _role.LeaderReached(link);

    public void LeaderUnreachable(long sid)
    {
        _role.LeaderUnreachable(sid);
        AdvanceElection();
    }

    public void Receive(PeerLink link, in QuorumPacketView packet)
    {
        if (link.IsClosed)
            return;

        try
        {
            if (link is { IsIncoming: true, Learner: null })
                Admission.Receive(link, packet, _role);
            else
                _role.Receive(link, packet);
        }
        catch (JuteFormatException malformed)
        {
            Violation(link, $"malformed {packet.Type} packet: {malformed.Message}");
        }
        catch (QuorumConfigurationException unsupported) when (!link.IsIncoming)
        {
            // An Apache leader can commit a configuration that this server does not support. Wait a tick, or rejoining would fail in a
            // tight loop.
            Attempts.NextElectionAt = Now + Options.Tick;
            Violation(link, $"malformed {packet.Type} packet: {unsupported.Message}");
        }

        AdvanceElection();
    }

    public void Lost(PeerLink link)
    {
        bool wasClosed = link.IsClosed;
        link.Close = link.IsClosed ? link.Close : LinkCloseReason.RoleChanged;
        Admission.Forget(link);
        if (!wasClosed)
            _role.Lost(link);
        AdvanceElection();
    }

    /// <summary>Reports that every entry up to a zxid is fsynced.</summary>
    public void Persisted(Zxid zxid)
    {
        History.Persist(zxid);
        _role.Persisted();
        AdvanceElection();
    }

    public void EpochsSaved(int accepted, int current)
    {
        Epochs.Saved(accepted, current);
        _role.EpochsSaved();
        AdvanceElection();
    }

    /// <summary>Reports that the log, the snapshots and the tree contain nothing after a zxid.</summary>
    public void Truncated(Zxid zxid)
    {
        Log.CompleteRewrite();
        History.Truncate(zxid);
        _role.Truncated();
        AdvanceElection();
    }

    /// <summary>Reports that the log does not contain the truncation point. Nothing has changed.</summary>
    public void TruncationFailed()
    {
        Log.CompleteRewrite();
        _role.TruncationFailed();
        AdvanceElection();
    }

    /// <summary>Reports that the received snapshot has durably replaced the tree and the log.</summary>
    public void SnapshotInstalled(Zxid zxid)
    {
        Log.CompleteRewrite();
        Guard.Replaced(zxid);
        History.Reset(zxid);
        _role.Truncated();
        AdvanceElection();
    }

    /// <summary>
    /// Reports that bytes have arrived, which may be only part of a packet or a snapshot. This only restarts the inactivity timers, because
    /// the bytes may have been sent long ago. Bytes from a learner that is not serving yet are ignored: its packets are small, so it must
    /// send a complete packet in time.
    /// </summary>
    public void BytesArrived(PeerLink link)
    {
        if (link.Learner is { Stage: LearnerStage.Active } learner)
            learner.LastReceivedAt = Now;
        else if (!link.IsClosed)
            _role.BytesArrived(link);
    }

    /// <summary>Reports that an incoming snapshot is complete, and which ensemble it belongs to.</summary>
    public void SnapshotLoaded(PeerLink link, in IdentityView identity = default)
    {
        if (link.IsClosed)
            return;

        _role.SnapshotLoaded(link, identity);
        AdvanceElection();
    }

    /// <summary>Reports the entry from which the log files can synchronize a learner, or null if a snapshot is better.</summary>
    public void HistoryLocated(PeerLink link, Zxid? start)
    {
        if (!link.IsClosed)
            _role.HistoryLocated(link, start);
    }

    /// <summary>Reports that the entries up to a zxid were written to a learner's link.</summary>
    public void HistorySent(PeerLink link, Zxid upTo)
    {
        if (!link.IsClosed)
            _role.TransferDone(link, upTo);
    }

    /// <summary>Reports that a snapshot as of a zxid was written to a learner's link.</summary>
    public void SnapshotSent(PeerLink link, Zxid zxid) => HistorySent(link, zxid);

    public void Propose(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (Options.ReconfigEnabled && Context.Events.FindConfiguration(entry) is { } next)
            ProposeConfiguration(zxid, entry, next);
        else
            RequireLeading().Propose(zxid, entry);
    }

    public void ProposeConfiguration(Zxid zxid, ReadOnlySpan<byte> entry, QuorumConfiguration next) =>
        RequireLeading().ProposeConfiguration(zxid, entry, next);

    /// <summary>
    /// Leader: whether the active followers form a quorum of a configuration. Observers do not count, because they must reconnect to vote.
    /// </summary>
    public bool HasQuorumOf(QuorumConfiguration configuration) => _role is LeadingRole leading && leading.HasQuorumOf(configuration);

    public bool CanAllRead(QuorumConfiguration configuration) => _role is LeadingRole leading && leading.CanAllRead(configuration);

    /// <summary>
    /// Leader: queues a <c>sync</c> from a learner, or from a local client if the link is null. Requests are answered in order, once a
    /// quorum has replied to a later ping and all earlier proposals are committed.
    /// </summary>
    public void ConfirmSync(PeerLink? link) => RequireLeading().ConfirmSync(link);

    /// <summary>
    /// Leader: disconnects a learner whose request does not fit into the queue that holds requests during a leadership transfer.
    /// </summary>
    public void DisconnectLearner(PeerLink learner, string why)
    {
        if (learner.IsClosed)
            return;

        Context.Close(learner, LinkCloseReason.TooSlow, why);
        _role.Lost(learner);
    }

    /// <summary>
    /// Leader: starts a leadership transfer. See <see cref="IsTransferringLeadership"/> and <see cref="TransferFailure"/> for its outcome.
    /// </summary>
    /// <param name="successor">The successor, or null for the first follower that is ready. This server's id starts a new epoch.</param>
    /// <returns>False if this server does not lead, there is no candidate, or another transfer is pending.</returns>
    public bool TransferLeadershipTo(long? successor) => _role is LeadingRole leading && leading.TransferLeadershipTo(successor);

    /// <summary>Asks a Coordination leader to transfer leadership to this follower.</summary>
    /// <returns>Whether the request was sent, or this server already leads.</returns>
    public bool TryAskForLeadership() => _role switch
    {
        LeadingRole leading => leading.MayPropose,
        FollowingRole following => following.TryAskForLeadership(),
        _ => false,
    };

    /// <summary>Learner: forwards a client's request to the leader.</summary>
    /// <param name="asOf">For a Coordination leader: see <see cref="ExtensionPackets.WriteAsOf"/>.</param>
    /// <returns>False if there is no leader, so that the caller must keep the request.</returns>
    public bool TryForward(in ForwardedRequestHeader header, ReadOnlySpan<byte> record, IReadOnlyList<AuthId>? identities, Zxid? asOf = null)
    {
        if (_role is not LearnerRole { IsServing: true } learner)
            return false;

        learner.Forward(header, record, identities, asOf);
        return true;
    }

    /// <summary>Learner: asks the leader whether a reconnecting client's session is valid.</summary>
    /// <returns>False if there is no leader.</returns>
    public bool TryAskRevalidation(RevalidateRequest request)
    {
        if (_role is not LearnerRole { IsServing: true } learner)
            return false;

        learner.AskRevalidation(request);
        return true;
    }

    public FollowingRole RequireMaster() =>
        _role as FollowingRole ?? throw new InvariantException($"The operation requires a follower, but this server is {_role.State}.");

    private LeadingRole RequireLeading() =>
        _role as LeadingRole ?? throw new InvariantException($"The operation requires a leader, but this server is {_role.State}.");

    /// <summary>Resynchronizes from a snapshot, because this member's tree differs from a quorum's.</summary>
    internal void BecomeDiverged(string reason)
    {
        Guard.IsTrusted = false;
        Guard.Suspect(reason);
        Context.Note(PeerTraceKind.Diverged, Options.Sid, reason);
        BecomeLooking("this member must resynchronize");
    }

    internal void BecomeLooking(string reason)
    {
        Context.Note(PeerTraceKind.RoleChanged, -1, reason);
        if (_role is LeadingRole or LearnerRole)
            EndAttempt(reason);
        Become(new LookingRole(this), -1);
    }

    internal void BecomeSuspended(string reason)
    {
        Context.Note(PeerTraceKind.RoleChanged, -1, reason);
        Become(new DiskFullRole(this), -1);
    }

    /// <summary>Takes a role under the successor that the last leader named, without an election.</summary>
    /// <param name="isGraceful">See <see cref="PeerStatus.IsGraceful"/>.</param>
    internal void BecomeAppointed(long leader, string reason, bool isGraceful = false)
    {
        PeerState state = IsObserver ? PeerState.Observing : leader == Options.Sid ? PeerState.Leading : PeerState.Following;
        Context.Note(PeerTraceKind.RoleChanged, leader, reason);
        var outcome = new ElectionOutcome(state, new Vote(leader, History.Last, Epochs.Current, Election.Round));
        Become(new LookingRole(this, outcome), -1, isGraceful);
    }

    public void Receive(long sid, in ElectionNotification notification, bool isIdentified = true)
    {
        if (!_lists.Admits(sid, notification) || !Votes.Admits(sid, notification, isIdentified))
        {
            // The vote is ignored, but it shows that the sender is reachable. A server that stopped being a candidate because it could not
            // reach a quorum can then become one again, and the sender may vote for it.
            Election.NoteSender(sid, Now);
            AdvanceElection();
            return;
        }

        SizeLimit.Identify(sid, notification);
        if (Membership.IsVoter(sid) && sid != Options.Sid)
            Heartbeats.Observe(sid, notification, Now);
        (_role as DiskFullRole)?.Observe(sid, notification);
        (_role as LearnerRole)?.Observe(sid, notification);
        if (_role is LookingRole looking)
            looking.Receive(sid, notification);
        else
            Election.Receive(sid, notification, Now);
        if (_role is LeadingRole leading)
            leading.Observe(sid, notification);
        AdvanceElection();
    }

    internal void BeginElection()
    {
        InvariantException.Require(Log.IsDiskIdle, "A vote must name a history that is on disk.");
        InvariantException.Require(History.Last.Epoch <= Epochs.Current, "A vote must not name entries from after its current epoch.");
        Candidacy candidacy = new(Membership.ToElectorate(), IsObserver, Guard.ReportedLast, Epochs.Current, History.Agreed);
        Election.Begin(candidacy with { OnlyVotes = Votes.OnlyVotes }, Now);
    }

    private void EndAttempt(string reason)
    {
        if (_role is LeadingRole && !Status.IsEstablished)
            Election.FailToLead();
        Attempts.End(Status.IsEstablished, Now);
        if (Attempts.Failures >= FailuresBeforeWarning)
            Context.Note(PeerTraceKind.CannotFollow, Status.Leader, Invariant($"{Attempts.Failures} attempts in a row have failed ({reason})"));
    }

    private void Become(Role next, long leader, bool isGraceful = false)
    {
        _role.Leave();
        (_role, _roleSince) = (next, Now);
        SetStatus(new PeerStatus(next.State, leader, 0, false, default, IsGraceful: isGraceful, IsSuspendedForDisk: next is DiskFullRole));
        next.Enter();
        if (next is not LookingRole)
            Admission.RoleChanged(next);
    }

    /// <summary>Takes the role that the election has decided, if any, and sends the election's notifications.</summary>
    private void AdvanceElection()
    {
        if (!IsTrusted && _role is LookingRole { IsElecting: true } && Election.Outcome is null && _lists.IsEnsembleNew)
        {
            Guard.IsTrusted = true;
            BeginElection();
        }

        while (_role is LookingRole { IsElecting: true } && Election.Outcome is { } outcome)
        {
            if (outcome.State != PeerState.Looking)
            {
                Take(outcome);
                break;
            }

            if (outcome.NewConfiguration is { } newer)
                Changes.Activate(newer);
            BeginElection();
        }

        Votes.ReportObstacles(Now - _roleSince);
        Votes.RespondToOtherEnsemble();
        foreach (OutgoingNotification outgoing in Election.Outbox)
            Outbox.Network.Add(new NetworkCommand(NetworkCommandKind.Notify, outgoing.To, Votes.Stamp(outgoing.Notification)));
        Election.Outbox.Clear();
    }

    private void Take(ElectionOutcome outcome)
    {
        long leader = outcome.Vote.Leader;
        Attempts.Begin(leader, Now);
        Statistics.ElectionTime.Add(Now - _roleSince);

        // Notify the voters of the new role, because the transport resends the last notification on each link: as a heartbeat while the
        // event loop is busy, and to a voter that restarts with an empty disk. An outdated notification could make that voter conclude that
        // this member has no data either.
        foreach (long voter in Election.Electorate.Voters)
        {
            if (voter != Options.Sid && !IsObserver && (Options.StoresMembers || Heartbeats.WantsAnnouncements(voter)))
                Election.Announce(voter);
        }

        Context.Note(PeerTraceKind.RoleChanged, leader, $"{outcome.State}, local history ends at {History.Last}");
        Role next = outcome.State switch
        {
            PeerState.Leading => new LeadingRole(this),
            PeerState.Following => new FollowingRole(this, leader),
            _ => new ObservingRole(this, leader),
        };
        Become(next, leader);
    }
}
