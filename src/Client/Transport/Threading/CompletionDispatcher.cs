using System.Collections.Concurrent;
using System.Net.Sockets;

namespace Coordination.Client;

/// <summary>
/// Completes callers' tasks between iterations of the I/O thread's loop, and chooses where their continuations run. Waking a thread pool
/// thread costs more than a request, so a single waiting caller continues inline on the I/O thread, outside the I/O lock. If several
/// callers are waiting, they continue on the thread pool.
/// </summary>
internal sealed class CompletionDispatcher(CompletionPeriods periods, IClientClock clock, ClientMetrics metrics)
{
    // The maximum number of calls to complete inline. Passing a lock between two callers of one client completes four: a delete, two reads
    // and the previous holder's next create.
    private const int MaxInline = 4;

    // The number of watchdog checks for which the I/O thread may keep completing calls before it is considered blocked and replaced. The
    // limit is higher when it only queues continuations to the thread pool, because then a delay means an overloaded system.
    private const int ChecksAllowedInline = 1;
    private const int ChecksAllowedQueuing = 25;

    // After a continuation blocks the I/O thread, inlining is disabled for this many times the duration of the block, up to MaxPenalty. The
    // application is likely to block again, and each block needs a replacement thread. Inlining resumes afterward, because the system may
    // only have been busy.
    private const int PenaltyFactor = 20;
    private static readonly TimeSpan MaxPenalty = TimeSpan.FromSeconds(10);

    // The longest time for which an inline continuation should delay other responses.
    private static readonly TimeSpan MaxInlineTime = TimeSpan.FromMilliseconds(0.5);

    // A nearby server answers a read within this time. On a single core, spinning would keep a local server from running.
    private static readonly TimeSpan MaxSpin = Environment.ProcessorCount == 1 ? TimeSpan.Zero : TimeSpan.FromMicroseconds(50);

    private readonly ConcurrentQueue<IAwaited> _ready = new();
    private readonly SpinPolicy _spin = new();
    private volatile int _generation;
    private volatile int _ioThreadId;
    private TimeSpan _completingSince;
    private TimeSpan _blockedSince;
    private TimeSpan _noInlineUntil;
    private bool _mayInline;
    private bool _hasJustRead;
    private bool _expectsResponse;

    /// <summary>Identifies the current I/O thread. It increases each time the thread is replaced.</summary>
    public int Generation => _generation;

    public bool IsEmpty => _ready.IsEmpty;

    /// <summary>Whether the I/O thread is completing calls and the current thread is a different one. This is a full fence.</summary>
    public bool IsCompletingOnAnotherThread => periods.IsCompleting && Environment.CurrentManagedThreadId != _ioThreadId;

    /// <summary>Completes an operation after the current iteration. Requires the I/O lock.</summary>
    public void Add(IAwaited decided) => _ready.Enqueue(decided);

    /// <summary>Completes a request after the current iteration if a caller awaits it. Requires the I/O lock.</summary>
    public void AddRequest(PendingRequest request)
    {
        if (request is IAwaited awaited)
            _ready.Enqueue(awaited);
    }

    /// <summary>Fails a request. The caller is notified after the current iteration. Requires the I/O lock.</summary>
    public void Fail(PendingRequest request, RequestFailure failure, string detail)
    {
        // The metric for unknown outcomes excludes heartbeats, because they change no data.
        if (failure == RequestFailure.OutcomeUnknown && request is IAwaited && request.NeedsQuorum)
            metrics.OutcomeUnknown();
        request.Fail(failure, detail);
        AddRequest(request);
    }

    /// <summary>Makes the current thread the I/O thread and returns its generation. Requires the I/O lock.</summary>
    public int RegisterIoThread()
    {
        _ioThreadId = Environment.CurrentManagedThreadId;
        return _generation;
    }

    /// <summary>Called at the start of an iteration, under the I/O lock. Returns false if the calling thread has been replaced.</summary>
    public bool TryResume(int generation, int requestsInFlight)
    {
        if (_generation != generation)
        {
            Penalize(clock.Now - _blockedSince);
            return false;
        }

        if (_mayInline)
        {
            _mayInline = false;

            // If the inline continuations ran long while requests were in flight, they delayed the responses. Stop inlining for a while.
            if (requestsInFlight > 0 && clock.Now - _completingSince is var elapsed && elapsed > MaxInlineTime)
                Penalize(elapsed);
        }

        periods.End();
        return true;
    }

    /// <summary>Returns whether only inline continuations have run since the socket was last read, and resets that state.</summary>
    public bool TakeJustRead()
    {
        bool hasJustRead = _hasJustRead;
        _hasJustRead = false;
        return hasJustRead;
    }

    /// <summary>
    /// Decides whether the finished calls may complete inline, and returns false if there are none. Called under the I/O lock at the end of
    /// each iteration of the I/O thread's loop.
    /// </summary>
    public bool Prepare(int requestsInFlight)
    {
        if (_ready.IsEmpty)
            return false;

        _completingSince = clock.Now;
        _mayInline = _ready.Count <= MaxInline && requestsInFlight == 0 && _completingSince >= _noInlineUntil;
        return true;
    }

    /// <summary>
    /// Starts watchdog monitoring, and lets callers send on their own threads. Returns whether continuations may run inline.
    /// </summary>
    public bool BeginCompleting()
    {
        periods.Begin(_mayInline ? ChecksAllowedInline : ChecksAllowedQueuing);
        return _mayInline;
    }

    /// <summary>
    /// Completes the calls outside the I/O lock. If this thread is replaced meanwhile, the new I/O thread completes the rest.
    /// </summary>
    public void CompleteAll(int generation, bool inline)
    {
        SynchronizationContext.SetSynchronizationContext(inline ? null : NoInlineContext.Instance);
        bool wasWatchEvent = false;
        while (_generation == generation && _ready.TryDequeue(out IAwaited? awaited))
        {
            wasWatchEvent |= awaited is not PendingRequest;
            awaited.Release();
        }

        SynchronizationContext.SetSynchronizationContext(null);
        if (_generation == generation)
        {
            _hasJustRead = inline;
            _expectsResponse = inline && wasWatchEvent;
        }
    }

    /// <summary>Completes the calls that remain when the client has closed. No continuation runs inline.</summary>
    public void CompleteRemaining() => NoInlineContext.Complete(
        static ready =>
        {
            while (ready.TryDequeue(out IAwaited? awaited))
                awaited.Release();
        },
        _ready);

    /// <summary>Skips the next <see cref="SpinForResponse"/> unless exactly one read is in flight.</summary>
    public void KeepSpinOnlyIf(bool isLoneRead) => _expectsResponse &= isLoneRead;

    /// <summary>
    /// Spins briefly for the response if a watch event has just caused a single read. A lock waiter makes such a read to check whether it
    /// now holds the lock, so any delay also holds up every waiter queued after it.
    /// </summary>
    /// <returns>Whether the socket has input.</returns>
    public bool SpinForResponse(WakeUp wake, Socket? socket)
    {
        if (!_expectsResponse)
            return false;

        _expectsResponse = false;
        if (socket is null || !_spin.ShouldSpin())
            return false;

        bool hasInput = wake.Spin(socket, MaxSpin);
        _spin.Record(hasInput);
        return hasInput;
    }

    /// <summary>
    /// Whether the I/O thread is still completing the same batch of calls in which the watchdog found it blocked. Requires the I/O lock.
    /// </summary>
    public bool IsStillInPeriod(long period) => periods.Current == period;

    /// <summary>Retires the blocked I/O thread. Requires the I/O lock.</summary>
    public void ThreadReplaced()
    {
        _generation++;
        _blockedSince = _completingSince;
        _mayInline = false;
        _noInlineUntil = clock.Now + MaxPenalty;
        periods.End();
    }

    private void Penalize(TimeSpan blocked) =>
        _noInlineUntil = clock.Now + TimeSpan.FromTicks(Math.Min(blocked.Ticks * PenaltyFactor, MaxPenalty.Ticks));
}
