using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <content>The inputs that only an ensemble member gets: events from consensus, and the changes of role that follow from them.</content>
internal sealed partial class Replica : IPeerEvents
{
    /// <summary>The consensus layer; null for a standalone server. The runtime passes its inputs to it directly, during turns.</summary>
    public ZabPeer? Ensemble => _context.Ensemble;

    /// <inheritdoc cref="ServingState.Status"/>
    public PeerStatus Status => _serving.Status;

    /// <inheritdoc cref="LearnerRequests.KnownCallers"/>
    public int KnownCallers => _learnerRequests.KnownCallers;

    /// <summary>Whether writes or syncs are in flight under a leader that can complete them.</summary>
    public bool HasRequestsUnderWay =>
        IsServing && Ensemble is not null && (_learnerWrites.Forwarded.Count > 0 || _proposer.Count > 0 || _syncs.Count > 0);

    /// <summary>
    /// Whether a delay in reading from the leader could be noticed: by a client that has a watch or waits for a write, a sync or its
    /// session, or by an observer that this member serves.
    /// </summary>
    public bool IsAwaitingCommits =>
        !IsServing || _serving.IsLeading || _gate.AreClientsHeld || HasRequestsUnderWay || State.Watches!.Count > 0
        || !_pendingHandshakes.IsEmpty || Ensemble!.ObserverMaster is { Count: > 0 };

    /// <summary>
    /// Ends the inputs of a turn: consensus advances, committed transactions are applied, and whatever waited for them continues. It may
    /// be called again in the same turn. It does nothing on a standalone server.
    /// </summary>
    public void CompleteTurn()
    {
        if (Ensemble is not { } ensemble)
            return;

        // A sync that begins during a pass needs another pass, in which consensus asks the quorum.
        do
        {
            _syncs.HasNew = false;
            ensemble.CompleteTurn();
            _delivery.Deliver(ensemble);
            ServeWhenReady();
            _learnerRequests.TakeHeldBack();
            _pendingHandshakes.AdmitReady();
            _learnerRequests.AnswerRevalidations();
            _gate.HoldOrResume();
        }
        while (_syncs.HasNew);
    }

    /// <summary>
    /// Input, only while clients are not served: the data on disk was replaced by the leader's snapshot, or was truncated. Call this before
    /// consensus learns of it.
    /// </summary>
    /// <remarks>
    /// Clients are disconnected, because the changes between the two trees are not known as events. When a client reconnects, each of its
    /// watches is checked against its last zxid, so no event is lost or repeated.
    /// </remarks>
    public void ReplaceState(RecoveredState state)
    {
        InvariantException.Require(!IsServing, "The tree cannot be replaced while clients are being served.");
        Replace(state);
        ConfigurationZnode.Show(Ensemble!.Membership.Committed, _context, State);
        _delivery.DescribeTree();
    }

    void IPeerEvents.StatusChanged(in PeerStatus status)
    {
        bool wasServing = IsServing;
        PeerStatus previous = Status;
        _sessions.Local.HadObserverMaster |= previous.Master is not null;
        _serving.Status = status;
        _gate.RescheduleReadOnly();
        if (status.IsEstablished)
            return;

        _serving.Stop();
        _learnerRequests.DropWaiting();
        _sessions.SuspendExpiry();
        _unfinished.RoleEnded(Ensemble!.LastCommitted, status.IsOrderly);
        _delivery.Deliver(Ensemble);

        // An Apache leader moves sessions without a log entry, so any client may have continued elsewhere. Local sessions never move.
        if (!previous.LeaderIsOwn)
            _connections.CloseAll(static link => link is { Stage: LinkStage.Serving, Session.IsLocal: false }, CloseReason.NotServing);
        if (wasServing)
            _gate.Pause(status);
    }

    void IPeerEvents.Requested(PeerLink learner, in QuorumPacketView packet)
    {
        if (Status.State == PeerState.Following)
            _learnerWrites.Relay(learner, packet);
        else
            _learnerRequests.Receive(learner, packet);
    }

    void IPeerEvents.RevalidationAsked(PeerLink learner, RevalidateRequest request)
    {
        if (Status.State == PeerState.Following)
            _learnerWrites.Relay(learner, request);
        else
            _learnerRequests.Revalidate(learner, request);
    }

    void IPeerEvents.Touched(PeerLink learner, ReadOnlySpan<byte> touches) => _sessions.TouchReported(touches);

    void IPeerEvents.LearnerLost(PeerLink learner) => _learnerRequests.LearnerLost(learner);

    void IPeerEvents.SyncConfirmed() => _syncs.Confirm();

    void IPeerEvents.SyncAnswered() => _syncs.Confirm();

    void IPeerEvents.Revalidated(RevalidateResponse response) => _pendingHandshakes.Revalidated(response);

    ReadOnlySpan<SessionTouch> IPeerEvents.TakeTouches()
    {
        _pendingHandshakes.KeepAlive();
        return _sessions.TakeTouches();
    }

    void IPeerEvents.WriteEmptyEntry(Zxid zxid, FrameBuffer output)
    {
        var header = new TransactionHeader(0, 0, zxid, _context.Time.WallMilliseconds);
        var writer = new JuteWriter(output);
        TransactionCodec.Write(new Transaction(header, new ErrorTransaction(ErrorCode.RuntimeInconsistency), null), ref writer);
        writer.Flush();
    }

    QuorumConfiguration? IPeerEvents.FindConfiguration(ReadOnlySpan<byte> entry) => ConfigurationZnode.FindIn(entry);

    void IPeerEvents.ConfigurationActivated(QuorumConfiguration configuration)
    {
        _context.TraceService($"configuration version {configuration.Version:x} is active");

        // If the reconfig transaction is still to be applied, it updates the znode itself.
        var version = new Zxid(configuration.Version);
        if (version <= LastProcessed || version.Counter == 0)
            ConfigurationZnode.Show(configuration, _context, State);
    }

    private void ServeWhenReady()
    {
        if (IsServing || !Status.IsEstablished || LastProcessed < Status.ServesFrom)
            return;

        if (_unfinished.Exist)
            _unfinished.Abandon();
        _serving.Start();
        _applied.BeginEpoch(Status.Epoch);
        if (_serving.IsLeading)
        {
            _proposer.Restart();
            _housekeeping.ChooseEnsembleIdentity();
            _housekeeping.BeginLeading();
        }
        else
        {
            _sessions.BeginHold();
        }

        _sessions.ResumeLocal(_unfinished.ParkedOpenings());
        _context.TraceService($"serving clients: {Status.State} in epoch {Status.Epoch}");
        _gate.Open();
    }
}
