using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>Limits on client connections, with sizes in bytes. A buffer limit always admits one request or reply.</summary>
internal sealed record TrafficLimits
{
    /// <summary><c>jute.maxbuffer</c>: the largest request, in bytes.</summary>
    public int MaxFrame { get; init; } = 0xfffff;

    /// <summary>The maximum size of the first frame (a handshake has 45 bytes). It limits memory use before a session exists.</summary>
    public int MaxHandshake { get; init; } = 16 << 10;

    /// <summary><c>globalOutstandingLimit</c>: the most unanswered requests in total. One per connection is always allowed.</summary>
    public int MaxOutstanding { get; init; } = 1000;

    /// <summary>Whether new sessions are local to this member.</summary>
    public bool OpensLocalSessions { get; init; }

    /// <summary>
    /// A client with more bytes of unsent watch events is disconnected at once. Replies do not count, because <see cref="PauseReadingAt"/>
    /// limits them.
    /// </summary>
    public int MaxBacklog { get; init; } = 16 << 20;

    /// <summary>The server stops reading a client's requests at this many bytes of unread output, so that replies cannot pile up.</summary>
    public int PauseReadingAt { get; init; } = 1 << 20;

    /// <summary>The time in which a paused client must read <see cref="PauseReadingAt"/> bytes.</summary>
    public TimeSpan UnreadTime { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The limit on all clients' unread output. Above it, the clients with the most unread output are disconnected.</summary>
    public long MaxTotalUnread { get; init; } = 1 << 30;

    /// <summary>The number of reads that may wait behind a connection's own writes.</summary>
    public int MaxWaitingReads { get; init; } = 128;

    /// <summary>The most request bytes of the reads that wait behind a connection's own writes.</summary>
    public int MaxWaitingBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The most reply bytes, estimated, for the reads that wait behind a connection's own writes. These replies are built when the write is
    /// applied, even if the client is not reading, because its next write must not be delayed.
    /// </summary>
    public int MaxWaitingResponseBytes { get; init; } = 16 << 20;

    /// <summary>The most reply bytes that one iteration may produce for all connections. See <see cref="ReplyBudget"/>.</summary>
    public int MaxIterationOutput { get; init; } = 64 << 20;

    /// <summary>The most request bytes read from one connection per iteration. Each request also costs <see cref="RequestCost"/>.</summary>
    public int BytesPerIteration { get; init; } = 256 << 10;

    /// <summary>How long one connection may occupy an iteration, after its first request.</summary>
    public int MillisecondsPerIteration { get; init; } = 5;

    /// <summary>The fixed cost of a request in <see cref="BytesPerIteration"/>.</summary>
    public const int RequestCost = 1 << 10;

    /// <summary>Reading pauses when this many request bytes, from all connections, are waiting for the disk or behind a write.</summary>
    public int MaxBytesToLog { get; init; } = 100 << 20;

    /// <summary>
    /// The limit for <see cref="Replica.BytesInFlight"/>. Above it, only small requests of idle connections are read.
    /// </summary>
    public long MaxBytesInFlight { get; init; } = long.MaxValue;

    /// <summary>The most bytes reserved for partly received large requests. See <see cref="ReceiveBudget"/>.</summary>
    public long MaxReceivingBytes { get; init; } = long.MaxValue;

    /// <summary>The largest request that counts as small. Every ping and handshake is smaller.</summary>
    public const int SmallRequest = 1 << 10;

    /// <summary>The size above which a request counts toward <see cref="MaxLargeBytes"/>, or -1 to disable that limit.</summary>
    public int LargeRequest { get; init; } = -1;

    /// <summary>The most bytes of large requests in flight in total. A client whose request would exceed this is disconnected.</summary>
    public long MaxLargeBytes { get; init; } = 100 << 20;

    /// <summary>How fast sessions may be opened.</summary>
    public ConnectionThrottleOptions Throttle { get; init; } = new();

    /// <summary>How long a connection may stay open without a session.</summary>
    public TimeSpan SessionlessTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a closing connection may take to send its remaining output.</summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Lowers each limit to its share of a memory budget. A disabled <see cref="MaxTotalUnread"/> stays disabled.</summary>
    public TrafficLimits Within(MemoryBudget budget) => this with
    {
        MaxBytesInFlight = budget.InFlightBytes,
        MaxReceivingBytes = budget.ReceivingBytes,
        MaxTotalUnread = MaxTotalUnread == long.MaxValue ? MaxTotalUnread : Math.Min(MaxTotalUnread, budget.UnreadBytes),
        MaxIterationOutput = MemoryBudget.Lower(MaxIterationOutput, budget.BurstBytes),
        MaxWaitingResponseBytes = MemoryBudget.Lower(MaxWaitingResponseBytes, budget.BurstBytes),
    };
}
