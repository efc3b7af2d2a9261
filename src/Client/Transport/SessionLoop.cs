using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Owns the client's I/O thread and I/O lock, and decides which thread runs <see cref="SessionDriver"/> and when. Application code runs on
/// the I/O thread only between iterations, outside the lock. If that code blocks, a replacement thread takes over the session.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The thread disposes them when it ends.")]
internal sealed class SessionLoop
{
    // Calls complete and time out only when an iteration finishes. If none does, the client closes, so that its callers do not hang.
    private const int MaxConsecutiveFailures = 50;

    /// <summary>
    /// How long to wait for a released lock to dispose its <c>SessionHold</c>. The lock's znode is already deleted, so this is quick.
    /// </summary>
    private static readonly TimeSpan HoldReleaseTimeout = TimeSpan.FromSeconds(2);

    // Keeps a repeating failure from using a whole core. It is short, because the session deadline is not checked meanwhile.
    private static readonly TimeSpan FailurePause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan FailureLogInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Protects the session, the connection and the requests. A thread must check <see cref="HasWork"/> after releasing this lock, because
    /// other threads do not wait for the lock: they queue their requests and rely on its owner to send them.
    /// </summary>
    private readonly Lock _ioLock = new();

    private readonly WakeUp _wake = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TimeSpan _operationTimeout;
    private readonly IClientClock _clock;
    private readonly ILogger _log;
    private readonly ClientSession _session;
    private readonly RequestInbox _inbox;
    private readonly CompletionDispatcher _completions;
    private readonly RequestPipeline _requests;
    private readonly Connector _connector;
    private readonly SessionDriver _driver;
    private readonly ITimer? _advances;
    private int _reservations;
    private int _holds;
    private int _confirmedHolds;
    private TaskCompletionSource? _holdsReleased;
    private TimeSpan _nextIterationAt;

    // An exception under the I/O lock that awaits recovery. Nothing may be sent until then.
    private ExceptionDispatchInfo? _failure;

    public SessionLoop(
        CoordinationOptions options, ClientTime time, CoordinationClientServices? services, ILogger log, ClientMetrics metrics)
    {
        _operationTimeout = options.OperationTimeout;
        Time = time;
        _clock = time.Clock;
        _log = log;
        _session = new(options.SessionTimeout, options.LostSafetyMargin, options.AllowReadOnly);
        if (services?.Resume is { } ticket)
            _session.Adopt(ticket, _clock.Now);
        Publisher = new(options.SessionTimeout, _clock, log);
        _inbox = new(_wake);
        _completions = new(new(ReplaceThread), time.PauseClock, metrics);
        _requests = new(options, _session, Publisher, _completions, log);
        _connector = new(options, services, _session, _inbox, _ioLock, _wake, time, log);
        SaslAuthenticator? sasl = options.Sasl.Mechanism == SaslMechanism.None ? null : new(options.Sasl, options.ConnectTimeout, _inbox);
        _driver = new(_session, Publisher, _connector, _requests, new(options.Credentials), time, log, metrics) { Sasl = sasl };
        _advances = time.OnAdvance(_wake.Wake);
    }

    public ClientTime Time { get; }

    public SessionPublisher Publisher { get; }

    /// <summary>The registered watches. Change them only under the I/O lock, for example in an action passed to <see cref="Post"/>.</summary>
    public WatchRegistry Watches => _requests.Watches;

    /// <inheritdoc cref="RequestPipeline.IsOfferedEntries"/>
    public bool IsOfferedEntries => _requests.IsOfferedEntries;

    public ConnectFailures Failures => _connector.Failures;

    public TlsSettings? Tls => _connector.Tls;

    public CertificateRenewal? Renewal => _connector.Renewal;

    public CertificateTrial? CertificateTrial => _connector.Trial;

    /// <inheritdoc cref="SessionDriver.Ticket"/>
    public SessionTicket? Ticket => _driver.Ticket;

    /// <inheritdoc cref="SessionDriver.AuthenticationFailure"/>
    public string? AuthenticationFailure => _driver.AuthenticationFailure;

    /// <summary>The latest zxid that this client has seen. It is updated before the caller receives a response.</summary>
    public long LastZxidSeen => _session.Seen.LastZxid;

    public Task Ended => _ended.Task;

    private bool IsReserved => Volatile.Read(ref _reservations) > 0;

    private SessionDemand Demand => Volatile.Read(ref _confirmedHolds) > 0 ? SessionDemand.Confirmed
        : Volatile.Read(ref _holds) > 0 ? SessionDemand.Held
        : IsReserved ? SessionDemand.Reserved
        : SessionDemand.None;

    private bool HasWork => Demand != _session.Demand || !_inbox.IsEmpty;

    /// <summary>Starts the I/O thread, unless it has started or the client is closed.</summary>
    public void Start(ServerList servers) => _inbox.Start(() =>
    {
        _connector.Plan.Servers = servers;
        Publisher.Chroot = servers.Chroot;
        IoThreadWatchdog.Shared.Start();
        StartThread();
    });

    /// <summary>Completes an operation after the current iteration. Requires the I/O lock.</summary>
    public void ReleaseLater(IAwaited decided) => _completions.Add(decided);

    private void StartThread() => new Thread(Run) { IsBackground = true, Name = "coordination client" }.UnsafeStart();

    private void Run()
    {
        int generation;
        lock (_ioLock)
            generation = _completions.RegisterIoThread();
        try
        {
            RunAndRecover(generation);
        }
        catch (Exception e)
        {
            _log.LoopFailed(e);
        }

        if (_completions.Generation == generation)
            End();
        else if (HasWork)
            _wake.Wake();
    }

    /// <summary>Reconnects after an unexpected exception. Throws if that fails, or if no iteration can finish any more.</summary>
    private void RunAndRecover(int generation)
    {
        TimeSpan nextLogAt = TimeSpan.MinValue;
        int failures = 0;
        while (true)
        {
            try
            {
                RunIterations(generation, ref failures);
                return;
            }
            catch (Exception e) when (++failures < MaxConsecutiveFailures)
            {
                SynchronizationContext.SetSynchronizationContext(null);
                if (_clock.Now >= nextLogAt)
                {
                    nextLogAt = _clock.Now + FailureLogInterval;
                    _log.LoopRecovering(e);
                }

                lock (_ioLock)
                {
                    _driver.Recover(e);
                    _failure = null;
                }

                // This thread may have been replaced, and its replacement may be asleep.
                _wake.Wake();
                Thread.Sleep(FailurePause);
            }
        }
    }

    private void RunIterations(int generation, ref int failures)
    {
        while (Iterate(generation, out Socket? socket, out bool wantsWrite, out TimeSpan timeout))
        {
            failures = 0;
            if (!_completions.IsEmpty)
            {
                // Do not run continuations inline if work was queued during the iteration, because they would delay it. Requests made
                // by inline continuations are sent together in the next iteration.
                _completions.CompleteAll(generation, inline: _completions.BeginCompleting() && !HasWork);
                continue;
            }

            // Sleep only if IsWaiting is still true. If it is false, this thread was already signaled, or an I/O thread that has since
            // been replaced cleared the flag. Wake sends no signal while the flag is clear, so nothing would end the sleep.
            bool isReady = !_wake.IsWaiting || HasWork || _completions.SpinForResponse(_wake, socket);
            _wake.Wait(socket, wantsWrite, isReady ? TimeSpan.Zero : timeout);
        }
    }

    /// <summary>Runs one iteration and returns what to wait for. Returns false if the client is closed or this thread was replaced.</summary>
    private bool Iterate(int generation, out Socket? socket, out bool wantsWrite, out TimeSpan timeout)
    {
        _ioLock.Enter();
        try
        {
            (socket, wantsWrite, timeout) = (null, false, default);
            if (!_completions.TryResume(generation, _requests.InFlight))
                return false;

            _failure?.Throw();
            _inbox.Drain(_requests)?.Throw();

            // When the client has closed, skip BeginWait, so that callers do not send on their own threads. End fails the queued requests.
            if (!_driver.Step(Demand, _completions.TakeJustRead()))
                return false;

            if (!_completions.Prepare(_requests.InFlight))
            {
                _completions.KeepSpinOnlyIf(_requests.IsSingleRead);
                _wake.BeginWait();
            }

            _nextIterationAt = _driver.NextDue();
            ServerConnection? connection = _driver.Connection;
            socket = connection?.Readiness;
            wantsWrite = connection is { WantsWrite: true };
            timeout = connection is { MayHoldInput: true } ? TimeSpan.Zero : _nextIterationAt - _clock.Now;
            return true;
        }
        catch (Exception e)
        {
            _failure = ExceptionDispatchInfo.Capture(e);
            throw;
        }
        finally
        {
            _ioLock.Exit();
        }
    }

    /// <summary>Called by <see cref="IoThreadWatchdog"/> when a continuation blocks the I/O thread.</summary>
    private void ReplaceThread(long period)
    {
        // Do not block the watchdog. The I/O lock is held only briefly, and the watchdog tries again on its next check.
        if (!_ioLock.TryEnter())
            return;
        try
        {
            // The new thread waits for the lock. If no thread can be started, the session stalls until the blocked thread returns.
            if (_completions.IsStillInPeriod(period) && HelperThread.TryStart("coordination client", Run, out _))
                _completions.ThreadReplaced();
        }
        finally
        {
            _ioLock.Exit();
        }

        if (HasWork)
            _wake.Wake();
    }

    private void End()
    {
        lock (_ioLock)
        {
            // Close the session before failing the calls, so that a caller that sees the failure also sees the session as lost.
            _driver.CloseSession();
            _inbox.Close();
            _inbox.Drain(_requests);
            _driver.Abort();
            _wake.Dispose();
            if (_driver.IsClosing)
                ExitFlush.End();
        }

        _advances?.Dispose();

        // Complete Ended before the failed calls, because their continuations may wait for it.
        _ended.TrySetResult();
        _completions.CompleteRemaining();
    }

    // Any thread may call the members below. Waking the I/O thread costs more than a request, so while that thread sleeps, a caller briefly
    // takes the I/O lock and sends the request itself.

    /// <summary>Runs a short action under the I/O lock. The action must not be application code. A closed client drops it.</summary>
    public void Post(Action action) => _inbox.TryPost(action);

    /// <summary>Replaces the server list with the ensemble's current members.</summary>
    public void Follow(ServerAddress[] servers) => Post(() => _connector.Plan.Servers.Replace(servers, Random.Shared));

    /// <summary>Adds a credential, which is sent now and on every later connection.</summary>
    public void Authenticate(CredentialEntry entry)
    {
        if (!_inbox.TryPost(() => _driver.AddCredential(entry)))
            entry.Fail(AuthenticationFailure);
    }

    /// <summary>Sends requests together and in order, or queues them for the I/O thread.</summary>
    public void Send(params ReadOnlySpan<PendingRequest> requests)
    {
        TimeSpan sendDeadline = _clock.Now + _operationTimeout;
        foreach (PendingRequest request in requests)
            request.SendDeadline = sendDeadline;
        if (_ioLock.IsHeldByCurrentThread)
        {
            // The client itself sends these requests, under the I/O lock. Bypass the inbox to keep them in order: otherwise, the removal of
            // a watch could be sent after a later read that sets the same watch again.
            foreach (PendingRequest request in requests)
                _requests.Enqueue(request);
        }
        else if (_inbox.TryAdd(requests))
        {
            SendOrWake();
        }
        else
        {
            foreach (PendingRequest request in requests)
                FailClosed(request);
        }
    }

    /// <summary>
    /// Adds 1 or -1 to the number of callers that depend on the session at the given level. Each caller is also counted at all lower
    /// levels, so that a thread that reads the counters cannot miss a caller that is moving from one level to another.
    /// </summary>
    public void ChangeHolds(SessionDemand demand, int change)
    {
        if (demand == SessionDemand.Reserved)
            _driver.Heartbeats.ChangeWaiters(change, _clock);
        if (demand >= SessionDemand.Confirmed)
            Interlocked.Add(ref _confirmedHolds, change);
        if (demand >= SessionDemand.Held)
            Interlocked.Add(ref _holds, change);
        if (Interlocked.Add(ref _reservations, change) == 0)
            Volatile.Read(ref _holdsReleased)?.TrySetResult();
        SendOrWake();
    }

    /// <summary>Waits briefly until no caller, such as a lock holder, depends on the session. Does not throw on timeout.</summary>
    public async Task WaitForReleasedHoldsAsync()
    {
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _holdsReleased, released);
        if (!IsReserved)
            return;
        await released.Task.WaitAsync(HoldReleaseTimeout, Time.Timeouts)
            .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Starts closing the session gracefully. The I/O thread ends afterward. Call it only once.</summary>
    public void BeginClose()
    {
        if (_inbox.TryCloseUnstarted())
        {
            End();
            return;
        }

        // The exit waits for the I/O thread to end, which it does at once without a connection. Sending alone is not enough: an exit with
        // unread responses resets the connection, and the server may then never read the close request.
        ExitFlush.Begin();
        if (!_inbox.TryPost(_driver.BeginClose))
            ExitFlush.End();
    }

    /// <summary>Ends the I/O thread and leaves the session alive.</summary>
    /// <returns>The session, or null if there is none.</returns>
    /// <exception cref="InvalidOperationException">A caller depends on the session.</exception>
    public async Task<SessionTicket?> DetachAsync()
    {
        var detached = new TaskCompletionSource<SessionTicket?>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_inbox.IsStarted || !_inbox.TryPost(Detach))
            return null;
        await Task.WhenAny(detached.Task, _ended.Task);
        SessionTicket? ticket = detached.Task.IsCompleted ? await detached.Task : null;
        await _ended.Task;
        return ticket;

        // Runs under the I/O lock, so it sees every current hold on the session, and no later request is sent.
        void Detach()
        {
            if (IsReserved && _session.State != SessionState.Closed)
            {
                detached.SetException(new InvalidOperationException(
                    "Cannot detach the session while a lock, lease or leadership term is held or awaited, or HoldSession is in effect. "
                    + "They could not be released afterward. Release them first."));
                return;
            }

            detached.SetResult(Ticket);
            _session.Close();
        }
    }

    private void SendOrWake()
    {
        // An I/O thread that is awake checks for work before it sleeps. If this call comes from one of its inline continuations, the
        // request is sent in the next iteration, together with any others that the continuations make.
        while ((_wake.IsWaiting || _completions.IsCompletingOnAnotherThread) && HasWork)
        {
            if (!_ioLock.TryEnter())
                return;

            bool isDone = false;
            try
            {
                isDone = _failure is null && _driver.TrySendNow(_inbox, Demand, _nextIterationAt) && _completions.IsEmpty;
            }
            catch (Exception e)
            {
                // A partial request may have been written, and other callers may have queued theirs. The I/O thread handles the failure.
                _failure = ExceptionDispatchInfo.Capture(e);
            }
            finally
            {
                _ioLock.Exit();
            }

            if (!isDone)
            {
                _wake.Wake();
                return;
            }
        }
    }

    private void FailClosed(PendingRequest request)
    {
        string? failure = AuthenticationFailure;
        request.Fail(failure is null ? RequestFailure.Closed : RequestFailure.AuthenticationFailed, failure ?? "");

        // The caller is not awaiting the request yet, so no continuation runs here.
        (request as IAwaited)?.Release();
    }
}
