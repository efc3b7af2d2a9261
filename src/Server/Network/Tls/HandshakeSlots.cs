namespace Coordination.Server.Network;

/// <summary>Decides when a client's TLS handshake starts, so that an overloaded server finishes the handshakes that it begins.</summary>
/// <remarks>
/// The newest waiting client goes first. In order of arrival, every client of an overloaded server would reach the front just before its
/// own timeout, and disconnect halfway through the handshake.
/// </remarks>
/// <param name="limit">The maximum number of running handshakes, which bounds their memory.</param>
/// <param name="processors">
/// How many handshakes may compute their first response at once. This keeps the thread pool's queue short, so that running handshakes and
/// elections do not wait behind new clients.
/// </param>
internal sealed class HandshakeSlots(int limit, int processors, TimeProvider time)
{
    /// <summary>How long a handshake may keep others waiting.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly LinkedList<Ticket> _waiting = [];
    private readonly List<Ticket> _running = [];
    private readonly List<Ticket> _computing = [];
    private ITimer? _timer;
    private long _exceeded;

    /// <summary>Creates a queue that leaves one processor to the event loop.</summary>
    public HandshakeSlots(int limit, TimeProvider time)
        : this(limit, Math.Max(1, Environment.ProcessorCount - 1), time)
    {
    }

    /// <summary>The number of handshakes that were evicted, or that ended while they waited.</summary>
    public long Exceeded => Interlocked.Read(ref _exceeded);

    /// <summary>The number of handshakes that are running or waiting.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
                return _running.Count + _waiting.Count;
        }
    }

    /// <summary>Adds a handshake. Dispose the ticket when the handshake ends, whether or not it has started.</summary>
    /// <param name="evict">Closes the connection. It runs on any thread.</param>
    public Ticket Enter(Action evict)
    {
        Ticket ticket = new(this, evict);
        lock (_gate)
            _waiting.AddLast(ticket.Node);
        Advance();
        return ticket;
    }

    private void Advance()
    {
        List<Ticket> evicted = [];
        lock (_gate)
        {
            // An application's callback may block.
            _computing.RemoveAll(IsOverdue);
            while (_waiting.Last?.Value is { } newest && _computing.Count < processors && TryFreeSlot(evicted))
            {
                _waiting.RemoveLast();
                _running.Add(newest);
                _computing.Add(newest);
                newest.Start(time.GetTimestamp());
            }

            if (_waiting.Count > 0)
            {
                _timer ??= time.CreateTimer(_ => Advance(), null, CheckInterval, CheckInterval);
            }
            else
            {
                _timer?.Dispose();
                _timer = null;
            }
        }

        evicted.ForEach(static ticket => ticket.Evict());
    }

    /// <summary>
    /// A slow client looks like a stalled one. The older half of the handshakes is therefore never evicted, so that slow clients finish.
    /// The other half is evicted when overdue, so that stalled clients cannot block the port.
    /// </summary>
    private bool TryFreeSlot(List<Ticket> evicted)
    {
        if (_running.Count < limit)
            return true;

        Ticket middle = _running[limit / 2];
        if (!IsOverdue(middle))
            return false;

        _running.Remove(middle);
        evicted.Add(middle);
        Interlocked.Increment(ref _exceeded);
        return true;
    }

    private bool IsOverdue(Ticket ticket) => time.GetElapsedTime(ticket.StartedAt) >= GracePeriod;

    private void ReleaseProcessor(Ticket ticket)
    {
        lock (_gate)
            _computing.Remove(ticket);
        Advance();
    }

    private void Leave(Ticket ticket)
    {
        lock (_gate)
        {
            _running.Remove(ticket);
            if (ticket.Node.List is not null)
            {
                _waiting.Remove(ticket.Node);
                Interlocked.Increment(ref _exceeded);
            }
        }

        ReleaseProcessor(ticket);
    }

    /// <summary>One handshake's place in the queue.</summary>
    internal sealed class Ticket : IDisposable
    {
        private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly HandshakeSlots _queue;

        public Ticket(HandshakeSlots queue, Action evict) => (_queue, Evict, Node) = (queue, evict, new(this));

        /// <summary>Completes when the handshake may start.</summary>
        public Task Started => _started.Task;

        public long StartedAt { get; private set; }

        public Action Evict { get; }

        public LinkedListNode<Ticket> Node { get; }

        public void Start(long now)
        {
            StartedAt = now;
            _started.SetResult();
        }

        /// <summary>Reports that the handshake now waits for the client.</summary>
        public void ReleaseProcessor() => _queue.ReleaseProcessor(this);

        public void Dispose() => _queue.Leave(this);
    }
}
