using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// The client's I/O thread and I/O lock, which decide which thread runs <see cref="SessionDriver"/> and when. Application code runs on the
/// I/O thread only between iterations, outside the lock. If that code blocks, a replacement thread takes over the session.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The thread disposes them when it ends.")]
internal sealed partial class SessionLoop
{
    /// <summary>
    /// Protects the session, the connection and the requests. A thread must check <see cref="HasWork"/> after releasing it, because other
    /// threads leave their requests to the lock's owner instead of waiting.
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
    private ExceptionDispatchInfo? _callerFailure;

    /// <summary>Builds the loop and its parts. Nothing runs before <see cref="Start"/>.</summary>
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
        _driver = new(_session, Publisher, _connector, _requests, new(options.Credentials), sasl, time, log, metrics);
        _advances = time.OnAdvance(_wake.Wake);
    }

    /// <summary>The source of time.</summary>
    public ClientTime Time { get; }

    /// <summary>The application's view of the session.</summary>
    public SessionPublisher Publisher { get; }

    /// <summary>The registered watches. Change them only under the I/O lock, for example in an action passed to <see cref="Post"/>.</summary>
    public WatchRegistry Watches => _requests.Watches;

    /// <summary>The results of the latest connection attempts.</summary>
    public ConnectFailures Failures => _connector.Failures;

    /// <inheritdoc cref="SessionDriver.Ticket"/>
    public SessionTicket? Ticket => _driver.Ticket;

    /// <inheritdoc cref="SessionDriver.AuthenticationFailure"/>
    public string? AuthenticationFailure => _driver.AuthenticationFailure;

    /// <summary>The latest zxid that this client has seen. It is updated before the caller receives a response.</summary>
    public long LastZxidSeen => _session.Seen.LastZxid;

    /// <summary>Completes when the I/O thread has ended.</summary>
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
        _connector.Servers = servers;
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
            if (generation == CompletionDispatcher.FirstGeneration)
            {
                lock (_ioLock)
                    _connector.Reconnect();
            }

            while (Iterate(generation, out Socket? socket, out bool wantsWrite, out TimeSpan timeout))
            {
                if (!_completions.IsEmpty)
                {
                    // Work that was queued during the iteration relies on this thread, so continuations must not run inline then. Requests
                    // that inline continuations make are sent together in the next iteration.
                    _completions.CompleteAll(generation, inline: _completions.BeginCompleting() && !HasWork);
                    continue;
                }

                // Do not sleep unless the wait was announced: a thread that was just replaced may have taken the responses, and nothing
                // could wake this one.
                bool isReady = !_wake.IsWaiting || HasWork || _completions.SpinForResponse(_wake, socket);
                _wake.Wait(socket, wantsWrite, isReady ? TimeSpan.Zero : timeout);
            }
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

    /// <summary>Runs one iteration and returns what to wait for. Returns false if the client is closed or this thread was replaced.</summary>
    private bool Iterate(int generation, out Socket? socket, out bool wantsWrite, out TimeSpan timeout)
    {
        lock (_ioLock)
        {
            (socket, wantsWrite, timeout) = (null, false, default);
            if (!_completions.TryResume(generation, _requests.InFlight))
                return false;

            _callerFailure?.Throw();
            _inbox.Drain(_requests);

            // The wait is not announced after the last iteration, so that no caller sends. End rejects the requests that remain.
            if (!_driver.Step(Demand, _completions.TakeJustRead()))
                return false;

            if (!_completions.Prepare(_requests.InFlight))
            {
                _completions.KeepSpinOnlyIf(_requests.IsLoneRead);
                _wake.BeginWait();
            }

            _nextIterationAt = _driver.NextDue();
            ServerConnection? connection = _driver.Connection;
            socket = connection?.Readiness;
            wantsWrite = connection is { WantsWrite: true };
            timeout = connection is { MayHoldInput: true } ? TimeSpan.Zero : _nextIterationAt - _clock.Now;
            return true;
        }
    }

    /// <summary>Called by <see cref="IoThreadWatchdog"/> when a continuation blocks the I/O thread.</summary>
    private void ReplaceThread(long period)
    {
        // The I/O lock is held only briefly. The watchdog tries again on its next check.
        if (!_ioLock.TryEnter())
            return;
        try
        {
            // The new thread waits for the lock. If the system has no more threads, the session waits for the blocked one.
            if (_completions.IsStillIn(period) && HelperThread.TryStart("coordination client", Run, out _))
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
            // The session closes before any call fails, so that a caller that sees the failure also sees the session as lost.
            _driver.CloseSession();
            _inbox.Close();
            _inbox.Drain(_requests);
            _driver.Abort();
            _wake.Dispose();
        }

        _advances?.Dispose();

        // A continuation of a failed call may wait for Ended, so that completes first.
        _ended.TrySetResult();
        _completions.CompleteRemaining();
    }
}
