using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// The whole server as a deterministic state machine, which uses no clock, thread, lock, file or socket. The runtime layer does the I/O. In
/// each event loop iteration, it calls <see cref="BeginIteration"/>, any number of the methods marked "Input", and
/// <see cref="CompleteIteration"/>, and then carries out the effects in <see cref="Outbox"/>.
/// </summary>
/// <remarks>
/// This class only decides which components handle an input, and in which order. Each component owns its state, and depends only on
/// components that the constructor creates before it.
/// </remarks>
internal sealed class Replica : IPeerEvents
{
    private readonly AppliedState _applied;
    private readonly ReplicaContext _context;
    private readonly ServingState _serving;
    private readonly ConnectionTable _connections;
    private readonly ReplyWriter _replies;
    private readonly SessionTracker _sessions;
    private readonly Proposer _proposer;
    private readonly LearnerWritePath _learnerWrites;
    private readonly SyncTracker _syncs;
    private readonly LearnerRequests _learnerRequests;
    private readonly PendingHandshakes _pendingHandshakes;
    private readonly RequestDispatcher _dispatcher;
    private readonly UnfinishedRequests _unfinished;
    private readonly ClientGate _gate;
    private readonly CommitDelivery _delivery;
    private readonly Housekeeping _housekeeping;
    private bool _started;

    /// <summary>Starts from recovered state. Every session's timeout restarts in the first event loop iteration.</summary>
    /// <param name="state">The snapshot and the replayed log. The replica takes ownership of it.</param>
    /// <param name="membership">The server's ensemble membership; null for a standalone server.</param>
    public Replica(ReplicaOptions options, RecoveredState state, EnsembleMembership? membership = null)
    {
        IPeer peer = membership is null
            ? new StandalonePeer(state.LastZxid)
            : new ZabPeer(membership.Options, membership.Start, new ZabOutbox(), this);
        LocalSessions? localTable = membership is not null && options.LocalSessions ? new LocalSessions(options.TickMilliseconds) : null;
        _applied = new AppliedState(options, state);
        if (membership is null && state.LastZxid == Zxid.Zero)
            _applied.State.EmptyStart = new();
        _context = new ReplicaContext(options, peer, new ReplicaStatistics(_applied, localTable, options));
        _serving = new ServingState(_context);
        _connections = new ConnectionTable(_context, _applied);
        _replies = new ReplyWriter(_context, _applied, _connections);
        var local = new LocalSessionTracker(_context, _connections, localTable);
        _sessions = new SessionTracker(_context, _applied, _serving, local);

        _proposer = new Proposer(_context, _applied);
        var owners = new SessionOwners(_context, _applied, _proposer, local);
        var leaderWrites = new LeaderWritePath(_context, _applied, _proposer, _sessions, owners);
        _learnerWrites = new LearnerWritePath(_context, _applied, _serving, _connections);
        var writes = new WriteRouter(_context, _serving, local, leaderWrites, _learnerWrites);
        _syncs = new SyncTracker(_context, _applied, _serving, _learnerWrites);
        _learnerRequests = new LearnerRequests(_context, _applied, _serving, _sessions, owners, _proposer, _syncs);

        _pendingHandshakes = new PendingHandshakes(_context, _applied, _serving, _connections, _replies, _sessions, _learnerWrites, _syncs);
        var handshakes = new HandshakeHandler(_context, _applied, _serving, _connections, _sessions, owners, writes, _pendingHandshakes);
        _dispatcher = new RequestDispatcher(_context, _applied, _serving, _connections, _replies, _sessions, writes, _syncs);
        _unfinished = new UnfinishedRequests(_context, _serving, _connections, _sessions, writes, _syncs, handshakes);
        _gate = new ClientGate(_context, _applied, _serving, _connections, _sessions, handshakes, _dispatcher, _unfinished);

        var applier = new TransactionApplier(_context, _applied, _connections, _replies, local, _proposer, handshakes, _dispatcher);
        var syncResponder = new SyncResponder(_syncs, _learnerRequests, handshakes, _dispatcher);
        _delivery = new CommitDelivery(_context, _applied, _proposer, _learnerWrites, syncResponder, _unfinished, applier);
        _housekeeping = new Housekeeping(_context, _applied, _serving, _connections, _sessions, _proposer);
        _delivery.DescribeTree();
    }

    public SessionPasswords Passwords => _context.Options.Passwords;

    public ReplicaOutbox Outbox => _context.Outbox;

    public ReplicaStatistics Statistics => _context.Statistics;

    /// <inheritdoc cref="AppliedState.State"/>
    public CommittedState State => _applied.State;

    /// <inheritdoc cref="AppliedState.LastProcessed"/>
    public Zxid LastProcessed => _applied.LastProcessed;

    /// <inheritdoc cref="AppliedState.LastSeen"/>
    public Zxid LastSeen => _applied.LastSeen;

    /// <inheritdoc cref="AppliedState.Digests"/>
    public DigestHistory Digests => _applied.Digests;

    /// <inheritdoc cref="ConnectionTable.All"/>
    public IReadOnlyCollection<ClientLink> Links => _connections.All;

    /// <summary>The sessions that only this member knows.</summary>
    public IReadOnlyCollection<Session> LocalSessions => _sessions.Local.All;

    /// <inheritdoc cref="SessionTracker.HoldRemaining"/>
    public TimeSpan? HoldRemaining => _sessions.HoldRemaining;

    /// <inheritdoc cref="ServingState.IsServing"/>
    public bool IsServing => _serving.IsServing;

    /// <inheritdoc cref="ServingState.IsReadOnly"/>
    public bool IsReadOnly => _serving.IsReadOnly;

    /// <summary>Whether this server answers clients now, even if only in read-only mode.</summary>
    public bool ServesClients => _serving.IsReadOnly || (_serving.IsServing && _serving.MayServe);

    /// <inheritdoc cref="ServingState.HasAnnouncedStop"/>
    public bool HasAnnouncedStop => _serving.HasAnnouncedStop;

    /// <inheritdoc cref="ServingState.RefusesWrites"/>
    public bool RefusesWrites => _serving.RefusesWrites;

    /// <inheritdoc cref="ServingState.HasSpaceForSessions"/>
    public bool HasSpaceForSessions
    {
        get => _serving.HasSpaceForSessions;
        set => _serving.HasSpaceForSessions = value;
    }

    /// <inheritdoc cref="RequestDispatcher.ResponseBudget"/>
    public IResponseBudget? ResponseBudget
    {
        get => _dispatcher.ResponseBudget;
        set => _dispatcher.ResponseBudget = value;
    }

    /// <summary>Whether queued reads or committed transactions are left for <see cref="ProcessWaiting"/>.</summary>
    public bool HasWaitingResponses => _dispatcher.HasDeferred || _delivery.IsOverBudget;

    /// <summary>
    /// The total size of the unanswered requests from this server's own clients. Above a limit the runtime stops reading, so a slow disk or
    /// quorum applies backpressure to the clients.
    /// </summary>
    public long BytesInFlight => _context.InFlight.ProposedBytes + _context.InFlight.Forwarded.Bytes + Statistics.WaitingBytes;

    /// <summary>When <see cref="Tick"/> next has work, in monotonic milliseconds.</summary>
    public long NextTickAt
    {
        get
        {
            if (!_started)
                return 0;

            long next = _serving.MayPropose ? _housekeeping.NextAt : long.MaxValue;
            next = Math.Min(next, _context.Time.FromPeer(_context.Peer.NextTickAt));
            return Math.Min(next, Math.Min(_gate.NextTickAt, _sessions.Local.NextDeadline));
        }
    }

    /// <summary>Sets the time for the inputs that follow.</summary>
    public void BeginIteration(ReplicaTime now)
    {
        _context.Time = now;
        if (!_started)
            Start();
        _context.Peer.BeginIteration(now.PeerMilliseconds);
    }

    /// <summary>Input: a connection was accepted.</summary>
    /// <param name="certificateSubject">The RFC 2253 subject of its verified client certificate, if it has one.</param>
    public void Accept(ClientLink link, string? certificateSubject = null)
    {
        link.Enter(_replies, _context, certificateSubject);
        _connections.Add(link);
    }

    /// <summary>Input: a frame arrived. Pass it without its length prefix. The first frame of a connection is the handshake.</summary>
    public void Receive(ClientLink link, ReadOnlySpan<byte> frame)
    {
        if (link.Stage == LinkStage.Closed)
            return;
        if (link.IsHeld)
            throw new InvalidOperationException("A frame was submitted while client service was paused.");
        if (link.AwaitsSession)
            throw new InvalidOperationException("A frame was submitted before the handshake was answered.");

        link.Statistics.PacketsReceived++;
        Statistics.PacketsReceived++;
        Statistics.BytesReceived += frame.Length + sizeof(int);
        if (link.Stage == LinkStage.Connecting)
            _gate.Connect(link, frame);
        else
            _dispatcher.Receive(link, frame);
    }

    /// <summary>Input: a connection has closed. Its watches are removed, but its session stays until it expires.</summary>
    public void Disconnected(ClientLink link) => _connections.Remove(link);

    /// <summary>Input: the server is about to stop. It keeps serving, and asks the clients that opted in to leave.</summary>
    public void AnnounceStop() => _gate.AnnounceStop();

    /// <summary>Input: the server has stopped reading from a client, so the missing pings must not expire its session.</summary>
    public void KeepAlive(ClientLink link) => _sessions.KeepAlive(link);

    /// <summary>
    /// Input: the log is fsynced up to <paramref name="zxid"/>. A standalone server applies those transactions now. An ensemble member
    /// applies them in <see cref="CompleteIteration"/> once a quorum has fsynced them, which can be earlier or later.
    /// </summary>
    public void LogPersisted(Zxid zxid)
    {
        _context.Peer.Persisted(zxid);
        DeliverIfStandalone();
    }

    /// <summary>Input: continues with the reads and transactions that did not fit into earlier event loop iterations.</summary>
    public void ProcessWaiting()
    {
        _dispatcher.ProcessDeferred();
        DeliverIfStandalone();
    }

    /// <summary>Input: time has passed. Handles timeouts, expires sessions and deletes empty containers.</summary>
    public void Tick()
    {
        _context.Peer.Tick();
        _gate.Tick();
        _sessions.Local.Expire();
        if (_serving.MayPropose)
            _housekeeping.Run(areClientsHeld: _gate.AreClientsHeld && _serving.MayServe);
    }

    /// <summary>Input: a test or an administrator expires a session.</summary>
    /// <returns>False if the session is unknown, is already closing, or can be expired only by the leader.</returns>
    public bool ExpireSession(long sessionId) => _housekeeping.TryExpire(sessionId);

    /// <inheritdoc cref="SessionTracker.ShortenHold"/>
    public bool ShortenHold() => _sessions.ShortenHold();

    /// <summary>Input: reports whether the free disk space is below the configured minimum. Call this when that changes.</summary>
    public void SetDiskReserve(bool isReached) => _context.Peer.SetDiskFull(isReached);

    /// <summary>
    /// Input, standalone server only: switches to data that was restored from a backup and is already on disk. All requests in flight are
    /// dropped. Session ids from before the restore are not reused.
    /// </summary>
    public void Restore(RecoveredState state)
    {
        InvariantException.Require(_context.IsStandalone, "Only a standalone server can be restored while it runs.");
        foreach (Session session in State.Sessions.Ordered())
            Outbox.ClosedSessions.Add(new ClosedSession(session.Id, "the server's data was replaced by a restore"));
        Outbox.Log.Clear();
        ((StandalonePeer)_context.Peer).Restore(state.LastZxid);
        _sessions.SuspendExpiry();
        Replace(state);
        _housekeeping.BeginLeading();
    }

    /// <inheritdoc cref="AppliedState.BeginSnapshot"/>
    public TreeSnapshot BeginSnapshot() => _applied.BeginSnapshot();

    /// <summary>
    /// Whether a snapshot may get its final name. A member's tree can be ahead of its log, and a power loss would then leave a gap in the
    /// log before the snapshot.
    /// </summary>
    public bool MayPublishSnapshot(Zxid zxid) => Ensemble is not { } ensemble || zxid <= ensemble.History.Persisted;

    /// <inheritdoc cref="ReplySize.Estimate"/>
    public long? EstimateResponseSize(ClientLink link, ReadOnlySpan<byte> frame) => ReplySize.Estimate(link, _context.ReaderOf(frame), State, 0);

    public ResponseMemory ResponseMemory => _context.ResponseMemory;

    /// <summary>Closes the connections that cannot outlive <see cref="ReplaceState"/>.</summary>
    public void DisconnectForNewState() => _connections.CloseAll(static link => link.Session is not null, CloseReason.StateReplaced);

    private void Start()
    {
        _started = true;
        _sessions.SkipUsedIds();
        if (_context.IsStandalone)
        {
            _housekeeping.BeginLeading();
            return;
        }

        ConfigurationZnode.Show(_context.Ensemble.Membership.Committed, _context, State);
        _gate.Start();
    }

    private void Replace(RecoveredState state)
    {
        DisconnectForNewState();
        _unfinished.Abandon();
        _applied.Replace(state);
        _sessions.Local.StateReplaced();
        _sessions.SkipUsedIds();
        _proposer.Restart();
    }

    private void DeliverIfStandalone()
    {
        if (!_context.IsStandalone)
            return;

        _delivery.Deliver();
        _pendingHandshakes.AdmitReturning();
    }

    /// <summary>The consensus layer, or null on a standalone server. The runtime calls its input methods directly.</summary>
    public ZabPeer? Ensemble => _context.Peer as ZabPeer;

    /// <inheritdoc cref="ServingState.Status"/>
    public PeerStatus Status => _serving.Status;

    /// <inheritdoc cref="LearnerRequests.KnownCallers"/>
    public int KnownCallers => _learnerRequests.KnownCallers;

    /// <summary>Whether writes or syncs are in flight under a leader that can complete them.</summary>
    public bool HasRequestsInFlight =>
        IsServing && !_context.IsStandalone && (_context.InFlight.HasWrites || _context.InFlight.Syncs.Count > 0);

    /// <summary>
    /// Whether the runtime must read the leader's messages without delay, because something may be waiting for them: a client with a watch
    /// or with a pending write, sync or handshake, or an observer that replicates from this member.
    /// </summary>
    public bool IsAwaitingCommits =>
        !IsServing || _serving.IsLeading || _gate.AreClientsHeld || HasRequestsInFlight || State.Watches!.Count > 0
        || !_context.InFlight.Reconnects.IsEmpty || _context.Ensemble.ObserverMaster is { Count: > 0 };

    /// <summary>
    /// Ends an event loop iteration: advances consensus, applies committed transactions, and continues the requests that waited for them.
    /// It can be called more than once per iteration, and does nothing on a standalone server.
    /// </summary>
    public void CompleteIteration()
    {
        if (Ensemble is not { } ensemble)
            return;

        // Before answering a sync request, the leader pings a quorum to check that it still leads. If the steps below start a sync, repeat
        // them so that those pings are sent in this iteration.
        do
        {
            _syncs.HasNew = false;
            ensemble.CompleteIteration();
            _delivery.Deliver();
            ServeWhenReady();
            _learnerRequests.TakeHeldBack();
            _pendingHandshakes.AdmitReady();
            _learnerRequests.RespondToRevalidations();
            _gate.HoldOrResume();
        }
        while (_syncs.HasNew);

        ensemble.SlowDisk.Check();
        _gate.DisconnectIfBlockedByDisk();
    }

    /// <summary>
    /// Input, only while clients are not served: the data on disk was replaced by the leader's snapshot, or was truncated. Call this before
    /// reporting the change to consensus.
    /// </summary>
    /// <remarks>
    /// Clients are disconnected, because no watch events exist for the differences between the two trees. When a client reconnects, each of
    /// its watches is checked against its last zxid, so no event is lost or repeated.
    /// </remarks>
    public void ReplaceState(RecoveredState state)
    {
        InvariantException.Require(!IsServing, "The tree cannot be replaced while clients are being served.");
        Replace(state);
        ConfigurationZnode.Show(_context.Ensemble.Membership.Committed, _context, State);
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
        _unfinished.RoleEnded(_context.Peer.LastCommitted, status.IsGraceful);
        _delivery.Deliver();

        // An Apache leader does not log that a session has moved, so this member cannot tell which global sessions have moved to another
        // server. Disconnect the clients of all global sessions.
        if (!previous.LeaderIsCoordination)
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

        // Do this after catching up, which can apply an old reconfig transaction.
        if (!_context.IsStandalone && _context.Ensemble.Options.ReconfigEnabled)
            ConfigurationZnode.ShowEdits(_context.Ensemble.Membership.Committed, _context, State);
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
        _context.TraceService(Invariant($"serving clients: {Status.State} in epoch {Status.Epoch}"));
        _gate.Open();
    }
}
