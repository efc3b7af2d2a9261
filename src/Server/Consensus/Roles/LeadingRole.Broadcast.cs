using Coordination.Protocol;
using Coordination.Server.Consensus.Leading;

namespace Coordination.Server.Consensus.Roles;

/// <content>The broadcast phase, its timers, and the ways in which a leadership ends.</content>
internal sealed partial class LeadingRole
{
    public bool MayPropose => _phase.MayPropose;

    public Zxid LastProposed => _broadcaster.LastProposed;

    public bool RefusesWrites => _disks.RefusesWrites;

    public bool HasSuccessor => _transfer.HasSuccessor(withFreeSpace: false);

    public bool IsHandingOver => _transfer.IsPending;

    public string? HandOverFailure => _transfer.Failure;

    /// <summary>Broadcasts an entry that is already in the outbox's log. Starts a new epoch before the zxid counter overflows.</summary>
    public void Propose(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        InvariantException.Require(MayPropose, "Only an established leader can propose.");
        _broadcaster.Propose(zxid, entry);
        if (zxid.Counter >= Peer.Options.CounterLimit)
            HandOverTo(Me);
    }

    /// <summary>Proposes a reconfiguration. Until it is committed, it and all later entries need both the old and the new quorum.</summary>
    public void ProposeConfiguration(Zxid zxid, ReadOnlySpan<byte> entry, QuorumConfiguration next)
    {
        InvariantException.Require(Peer.Membership.Proposed is null, "A reconfiguration was proposed while another was in progress.");
        InvariantException.Require(next.Version == zxid.Value, "A configuration's version must be the zxid of its proposal.");

        // The configuration is saved before its entry, which is the last one in the outbox.
        Peer.See(next, Peer.Outbox.Log.Entries.Count - 1);
        _commits.ReconfigurationZxid = zxid;
        UpdateQuorums();
        Propose(zxid, entry);
        _phase.IsLeaving = !_commits.CanLeadUnder(next);
    }

    public bool HasQuorumOf(QuorumConfiguration configuration) => _learners.FormQuorumOf(configuration) && _phase.IsEstablished;

    public void ConfirmSync(PeerLink? link)
    {
        if (_phase.IsEstablished)
            _pings.AddSync(link?.Learner);
    }

    public bool HandOverTo(long? successor) => _transfer.TryBegin(successor, skipsProbe: successor == Me);

    public void ApplyDiskPolicy()
    {
        if (MayPropose && _disks.Apply(Peer.IsDiskFull && _transfer.HasSuccessor(withFreeSpace: true)))
            HandOverTo(null);
    }

    public override void Persisted()
    {
        // The leader appends nothing during discovery.
        if (_phase.Stage < LeadingStage.Synchronising)
            return;

        _commits.AcknowledgeOwn(Peer.History.Persisted);
        _disks.Persisted();
    }

    public override void CompleteTurn()
    {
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
        if (_transfer.Advance() is { } successor)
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
        if (_phase.Stage >= LeadingStage.Synchronising)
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

    /// <summary>Pings after a pause of this server, so that learners can reply before any timeout is checked.</summary>
    public void Awake()
    {
        _pings.SendRoundIfOverdue();
        _heartbeat.SendIfDue(_pings.Round);
    }

    /// <summary>Handles an election notification.</summary>
    public void Hear(long sid, in ElectionNotification notification)
    {
        if (!_quorum.RulesOutQuorum(sid, notification))
            return;

        if (_phase.IsEstablished)
            LoseQuorum("a new election was started by", _quorum.HasDefected);
        else
            StepDown("too many voters are unreachable or are electing another leader");
    }

    /// <summary>Commits what a quorum has fsynced. A committed reconfiguration changes the quorum, which may then have more.</summary>
    private void CommitAcknowledged()
    {
        while (_phase is { IsEstablished: true, HasEnded: false } && _commits.QuorumZxid is var zxid && zxid > Peer.History.Committed)
        {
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
        Peer.Activate(Peer.Membership.Proposed!);
        _commits.ReconfigurationZxid = Zxid.Zero;
        UpdateQuorums();
        bool isGraceful = Peer.History.Committed == Peer.History.Last;
        if (designated != Me)
            Peer.BecomeAppointed(designated, $"the new configuration makes server {designated} the leader", isGraceful);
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
                $"it has the largest backlog ({slowest.WaitingBytes} bytes), and the total for non-voting members exceeds the limit");
        }

        while (_phase.IsEstablished && ReplicationLag.FindFollowerToDrop(Peer, _learners) is { } slowest)
        {
            _learners.Drop(slowest, LinkCloseReason.TooSlow,
                $"it lags by {slowest.WaitingBytes} bytes, which exceeds the memory for lagging followers, and the other members form a "
                + "quorum without it. It catches up when it reconnects");
        }
    }

    /// <summary>A reconfiguration that this leader inherited and committed may have removed it.</summary>
    private void TransferIfRemoved(bool skipsProbe)
    {
        if (!Peer.Membership.Committed.IsParticipant(Me) && _commits.ReconfigurationZxid == Zxid.Zero)
            _transfer.TryBegin(null, skipsProbe);
    }

    /// <summary>
    /// Followers can commit without the leader's disk, but the leader then applies nothing and answers no client. It transfers leadership
    /// after <c>syncLimit</c> and steps down after twice that time, unless every quorum needs this disk anyway.
    /// </summary>
    private void YieldIfDiskStalls()
    {
        long limit = Peer.Options.SilenceMilliseconds;
        (Zxid entry, long age) = _disks.PendingWrite;
        if (age <= limit || !_phase.OthersMayFormQuorum())
            return;

        if (age > 2 * limit)
            StepDown($"the write of {entry} to the local disk has been pending for {age} ms; check the disk");
        else
            HandOverTo(null);
    }

    private void TransferTo(long successor)
    {
        if (_transfer.NeedsElection)
        {
            StepDown("transferring leadership through an election");
            return;
        }

        _learners.AnnounceSuccessor(successor);
        Peer.BecomeAppointed(successor, $"transferring leadership to server {successor}", isOrderly: true);
    }

    private void LoseQuorum(string cause, Func<long, bool> isMissing) =>
        StepDown($"{cause} {ZabPeer.NameServers([.. Peer.Election.Electorate.Voters.Where(isMissing)])}", PeerTraceKind.QuorumLost);

    private void StepDown(string reason, PeerTraceKind kind = PeerTraceKind.SteppedDown)
    {
        Peer.Note(kind, Me, reason);
        Peer.BecomeLooking(reason);
    }
}
