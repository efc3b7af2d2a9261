using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// The application's view of the session: a snapshot, a stream of changes and the lost token. Only the I/O thread writes it, and
/// subscribers run on the thread pool.
/// </summary>
internal sealed class SessionPublisher
{
    private readonly IClientClock _clock;
    private readonly Action<Exception> _callbackFailed;
    private readonly LatestValue<SessionChange> _changes;
    private readonly Lock _gate = new();
    private TaskCompletionSource<SessionInfo> _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LostSignal _lost;
    private DeadlineCell _deadline = new();
    private volatile SessionInfo _session;
    private int _historyResets;
    private bool _hasBeenDisconnected;

    /// <summary>Starts without a session, and reports the requested timeout until a server has negotiated one.</summary>
    public SessionPublisher(TimeSpan requestedTimeout, IClientClock clock, ILogger log)
    {
        _clock = clock;
        _callbackFailed = log.TokenCallbackFailed;
        _lost = new(_callbackFailed);
        _session = new(0, requestedTimeout, null, CancellationToken.None);
        _changes = new(log.SubscriberFailed) { ReplaysOnThreadPool = true, Backlog = 1024 };
        _changes.Publish(new(SessionState.Connecting, _session));
    }

    public SessionInfo Session => _session;

    /// <summary>The chroot to report in each <see cref="SessionInfo"/>. Set it before the I/O thread starts.</summary>
    public string Chroot { get; set; } = "";

    /// <summary>How long this client has had the session. It is undefined before the first session.</summary>
    public TimeSpan Age => _clock.Now - _deadline.Since;

    /// <summary>The time until the session is presumed lost if no more responses arrive, or null before the first session.</summary>
    public TimeSpan? TimeLeft
    {
        get
        {
            SessionInfo session = _session;
            if (session.Id == 0)
                return null;
            return session.Lost.IsCancellationRequested ? TimeSpan.Zero : DeadlineCell.Left(_deadline.LostAt, _clock.Now);
        }
    }

    public SessionState State => _changes.Latest.State;

    public IObservable<SessionChange> Changes => _changes;

    /// <summary>
    /// Whether rejected credentials closed the client before or on its first connection. A server checks some credentials only after it has
    /// created the session.
    /// </summary>
    public bool WasRefusedAtStart { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The number of times that the servers lost data that this client had seen. Zxids from before and after such a loss are not
    /// comparable.
    /// </summary>
    public int HistoryResets => Volatile.Read(ref _historyResets);

    /// <summary>Completes when the client is connected. It is replaced with a new task when the connection is lost.</summary>
    public Task<SessionInfo> WhenConnected
    {
        get
        {
            lock (_gate)
                return _connected.Task;
        }
    }

    public void Connected(ClientSession session, ServerConnection server)
    {
        bool isNew = session.Id != _session.Id;
        if (isNew)
        {
            _lost = new(_callbackFailed);
            _deadline = new() { Since = _clock.Now };
        }

        Deadline(session.Deadline);
        DeadlineCell deadline = _deadline;
        IClientClock clock = _clock;
        _session = new(session.Id, session.Timeout, server.EndPoint, _lost, () => DeadlineCell.Left(deadline.SafeUntil, clock.Now))
        {
            Host = server.Host,
            Chroot = Chroot,
            SharedServices = _session.SharedServices,
            RootView = _session.RootView,
            HistoryWasReset = !isNew && _session.HistoryWasReset,
        };

        // Publish first, so that a caller that waited for the connection sees the connected state.
        _changes.Publish(new(session.IsReadOnly ? SessionState.ConnectedReadOnly : SessionState.Connected, _session));
        lock (_gate)
            _connected.TrySetResult(_session);
    }

    /// <summary>Publishes that the servers lack data that this client has seen. The state does not change.</summary>
    public void HistoryWasReset()
    {
        Interlocked.Increment(ref _historyResets);
        _session = _session.WithHistoryReset();
        _changes.Publish(new(_changes.Latest.State, _session));
    }

    public void Deadline(SessionDeadline deadline)
    {
        DeadlineCell cell = _deadline;
        cell.SafeUntil = deadline.SafeUntil;
        cell.LostAt = deadline.LostAt;
        cell.ConfirmedAt = deadline.ConfirmedAt;
    }

    /// <summary>Whether a quorum has confirmed a request that was sent within the given time.</summary>
    public bool WasConfirmedWithin(TimeSpan age) => _deadline.ConfirmedAt > _clock.Now - age;

    public void Suspended()
    {
        Renew();
        _changes.Publish(new(SessionState.Suspended, _session));
    }

    public void Lost()
    {
        Renew();
        CancelLostToken();
        _changes.Publish(new(SessionState.Lost, _session));
    }

    /// <summary>Cancels the lost token without publishing a state. Its callbacks run on other threads.</summary>
    public void CancelLostToken()
    {
        _deadline.SafeUntil = TimeSpan.Zero;
        _lost.Cancel();
    }

    public void Closed(string? authenticationFailure)
    {
        WasRefusedAtStart |= authenticationFailure is not null && !_hasBeenDisconnected;
        Renew();
        CancelLostToken();
        _changes.Publish(new(SessionState.Closed, _session));
        lock (_gate)
        {
            _connected.TrySetException(ServerErrors.OfClosedClient(authenticationFailure));
            _ = _connected.Task.Exception;
        }

        _changes.Complete();
    }

    private void Renew()
    {
        lock (_gate)
        {
            if (_connected.Task.IsCompleted)
                (_connected, _hasBeenDisconnected) = (new(TaskCreationOptions.RunContinuationsAsynchronously), true);
        }
    }

    /// <summary>One session's deadlines, which any thread can read.</summary>
    private sealed class DeadlineCell
    {
        private long _safeUntil;
        private long _lostAt;
        private long _confirmedAt = long.MinValue;

        /// <summary>When this client first connected with the session.</summary>
        public TimeSpan Since { get; init; }

        public TimeSpan SafeUntil
        {
            get => new(Volatile.Read(ref _safeUntil));
            set => Volatile.Write(ref _safeUntil, value.Ticks);
        }

        public TimeSpan LostAt
        {
            get => new(Volatile.Read(ref _lostAt));
            set => Volatile.Write(ref _lostAt, value.Ticks);
        }

        public TimeSpan ConfirmedAt
        {
            get => new(Volatile.Read(ref _confirmedAt));
            set => Volatile.Write(ref _confirmedAt, value.Ticks);
        }

        public static TimeSpan Left(TimeSpan until, TimeSpan now) => until > now ? until - now : TimeSpan.Zero;
    }
}
