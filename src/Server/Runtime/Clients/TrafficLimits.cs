using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>Limits on client connections, with sizes in bytes. A single request or reply may exceed a limit on buffered bytes.</summary>
internal sealed record TrafficLimits
{
    /// <summary><c>jute.maxbuffer</c>: the largest request, in bytes.</summary>
    public int MaxFrame { get; init; } = 0xfffff;

    /// <summary>The maximum size of the first frame (a handshake has 45 bytes). It limits memory use before a session exists.</summary>
    public int MaxHandshake { get; init; } = 16 << 10;

    /// <summary><c>globalOutstandingLimit</c>: the most unanswered requests in total. One per connection is always allowed.</summary>
    public int MaxOutstanding { get; init; } = 5000;

    /// <summary>The heartbeat timeout that clients are told, in milliseconds, or 0 for no heartbeats.</summary>
    public int HeartbeatTimeout { get; init; }

    public bool OpensLocalSessions { get; init; }

    /// <summary>
    /// The most bytes of unsent watch events for one client. Above it, the client is disconnected at once. Replies do not count, because
    /// <see cref="PauseReadingAt"/> limits them.
    /// </summary>
    public int MaxBacklog { get; init; } = 16 << 20;

    /// <summary>The bytes of unread output at which the server stops reading a client's requests, so that replies cannot pile up.</summary>
    public int PauseReadingAt { get; init; } = 1 << 20;

    /// <summary>How long a client with too much unread output has to read <see cref="PauseReadingAt"/> bytes of it.</summary>
    public TimeSpan UnreadTime { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The limit on all clients' unread output. Above it, the clients with the most unread output are disconnected.</summary>
    public long MaxTotalUnread { get; init; } = 1 << 30;

    /// <summary>The budget that lowers <see cref="MaxTotalUnread"/> while the rest of the memory is in use, or null.</summary>
    public MemoryBudget? UnreadBudget { get; init; }

    /// <summary>
    /// The most reads that may be queued on one connection while they wait for its earlier writes. A lock without a
    /// <see cref="Protocol.QueueEntry"/> has such a read, so this limits how many of those can share an fsync.
    /// </summary>
    public int MaxWaitingReads { get; init; } = 512;

    /// <summary>The most request bytes of the reads that are queued on one connection while they wait for its earlier writes.</summary>
    public int MaxWaitingBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The most reply bytes, estimated, for the reads on one connection that wait for an earlier write. These replies are built when that
    /// write is applied, even if the client is not reading, because the client's next write must not be delayed.
    /// </summary>
    public int MaxWaitingResponseBytes { get; init; } = 16 << 20;

    /// <summary>The most reply bytes per event loop iteration, for all connections. See <see cref="ReplyBudget"/>.</summary>
    public int MaxIterationOutput { get; init; } = 64 << 20;

    /// <summary>The most request bytes read from one connection per event loop iteration, counting <see cref="RequestCost"/> too.</summary>
    public int BytesPerIteration { get; init; } = 256 << 10;

    /// <summary>How long one event loop iteration may spend on one connection's requests, not counting the first request.</summary>
    public int MillisecondsPerIteration { get; init; } = 5;

    /// <summary>The bytes that each request counts toward <see cref="BytesPerIteration"/> in addition to its length.</summary>
    public const int RequestCost = 1 << 10;

    /// <summary>The most request bytes that may wait for the disk or an earlier write. Above it, all reading pauses.</summary>
    public int MaxBytesToLog { get; init; } = 100 << 20;

    /// <summary>
    /// The limit for <see cref="Replica.BytesInFlight"/>. Above it, the server reads only small requests, and only from connections that
    /// have no unanswered request.
    /// </summary>
    public long MaxBytesInFlight { get; init; } = long.MaxValue;

    /// <summary>The most bytes reserved for partly received large requests. See <see cref="ReceiveBudget"/>.</summary>
    public long MaxReceivingBytes { get; init; } = long.MaxValue;

    /// <summary>The most memory for connections and watches together. See <see cref="ConnectionBudget"/>.</summary>
    public long MaxClientBytes { get; init; } = long.MaxValue;

    /// <inheritdoc cref="MemoryBudget.SpareNativeBytes"/>
    public long SpareNativeBytes { get; init; }

    /// <inheritdoc cref="MemoryBudget.FullBuffers"/>
    public int MaxFullBuffers { get; init; } = int.MaxValue;

    /// <summary>The largest request that counts as small. Every ping and handshake is smaller.</summary>
    public const int SmallRequest = 1 << 10;

    /// <summary>The size above which a request counts toward <see cref="MaxLargeBytes"/>, or -1 to disable that limit.</summary>
    public int LargeRequest { get; init; } = -1;

    /// <summary>The most bytes of large requests in flight in total. A client whose request would exceed this is disconnected.</summary>
    public long MaxLargeBytes { get; init; } = 100 << 20;

    public ConnectionThrottleOptions Throttle { get; init; } = new();

    /// <summary>How long a connection may stay open without a session.</summary>
    public TimeSpan SessionlessTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a closing connection may take to send its remaining output.</summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Lowers each limit to its share of a memory budget. A disabled <see cref="MaxTotalUnread"/> stays disabled.</summary>
    public TrafficLimits Within(MemoryBudget budget) => this with
    {
        MaxBytesInFlight = budget.InFlightBytes,
        MaxClientBytes = budget.ClientBytes,
        SpareNativeBytes = budget.SpareNativeBytes,
        MaxFullBuffers = budget.FullBuffers,
        MaxReceivingBytes = budget.ReceivingBytes,
        MaxTotalUnread = MaxTotalUnread == long.MaxValue ? MaxTotalUnread : Math.Min(MaxTotalUnread, budget.UnreadBytes),
        UnreadBudget = MaxTotalUnread == long.MaxValue ? null : budget,
        MaxIterationOutput = MemoryBudget.Lower(MaxIterationOutput, budget.BurstBytes),
        MaxWaitingResponseBytes = MemoryBudget.Lower(MaxWaitingResponseBytes, budget.BurstBytes),
    };
}
