using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Clients;

/// <summary>Limits on client connections. Sizes are in bytes. One request or reply of any size always fits a limit on buffered bytes.</summary>
internal sealed record TrafficLimits
{
    /// <summary><c>jute.maxbuffer</c>: the largest request, in bytes.</summary>
    public int MaxFrame { get; init; } = 0xfffff;

    /// <summary>The largest first frame. A handshake has 45 bytes, so a connection without a session needs little memory.</summary>
    public int MaxHandshake { get; init; } = 16 << 10;

    /// <summary><c>globalOutstandingLimit</c>: unanswered requests of all connections. Each connection may always have one.</summary>
    public int MaxOutstanding { get; init; } = 1000;

    /// <summary>Whether new sessions are local to this member.</summary>
    public bool OpensLocalSessions { get; init; }

    /// <summary>
    /// Unsent watch events above which a client is disconnected at once. Replies do not count, because pausing the client bounds them.
    /// </summary>
    public int MaxBacklog { get; init; } = 16 << 20;

    /// <summary>Unread output at which a client's requests are no longer read, so that its replies cannot pile up.</summary>
    public int PauseReadingAt { get; init; } = 1 << 20;

    /// <summary>The time in which a paused client must read <see cref="PauseReadingAt"/> bytes.</summary>
    public TimeSpan UnreadTime { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Unread output of all clients. Above it, the clients with the most are disconnected.</summary>
    public long MaxTotalUnread { get; init; } = 1 << 30;

    /// <summary>The number of reads that may wait behind a connection's own writes.</summary>
    public int MaxWaitingReads { get; init; } = 128;

    /// <summary>The total size of those reads.</summary>
    public int MaxWaitingBytes { get; init; } = 256 << 10;

    /// <summary>
    /// The estimated size of the replies to those reads. They are produced when the write is applied, whether or not the client reads,
    /// because its next write must not wait.
    /// </summary>
    public int MaxWaitingResponseBytes { get; init; } = 16 << 20;

    /// <summary>The replies that one iteration may produce for all connections. See <see cref="ReplyBudget"/>.</summary>
    public int MaxIterationOutput { get; init; } = 64 << 20;

    /// <summary>The request bytes of one connection per iteration. Each request counts <see cref="RequestCost"/> extra.</summary>
    public int BytesPerIteration { get; init; } = 256 << 10;

    /// <summary>How long one connection may occupy an iteration, after its first request.</summary>
    public int MillisecondsPerIteration { get; init; } = 5;

    /// <summary>The fixed cost of a request in <see cref="BytesPerIteration"/>.</summary>
    public const int RequestCost = 1 << 10;

    /// <summary>Requests of all connections that may wait for the disk or behind a write before reading pauses.</summary>
    public int MaxBytesToLog { get; init; } = 100 << 20;

    /// <summary>
    /// The limit for <see cref="Replica.BytesInFlight"/>. Above it, only small requests of idle connections are read.
    /// </summary>
    public long MaxBytesInFlight { get; init; } = long.MaxValue;

    /// <summary>Partly received large requests of all connections. See <see cref="ReceiveBudget"/>.</summary>
    public long MaxReceivingBytes { get; init; } = long.MaxValue;

    /// <summary>The largest request that counts as small. Every ping and handshake is smaller.</summary>
    public const int SmallRequest = 1 << 10;

    /// <summary>The size above which a request counts as large, or -1 if none does.</summary>
    public int LargeRequest { get; init; } = -1;

    /// <summary>Large requests in flight on all connections. A client that exceeds it is disconnected.</summary>
    public long MaxLargeBytes { get; init; } = 100 << 20;

    /// <summary>How fast sessions may be opened.</summary>
    public ConnectionThrottleOptions Throttle { get; init; } = new();

    /// <summary>How long a connection may stay open without a session.</summary>
    public TimeSpan SessionlessTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a closing connection may take to send its remaining output.</summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Lowers the limits to their parts of a memory budget. A total for unread bytes that was turned off stays off.</summary>
    public TrafficLimits Within(MemoryBudget budget) => this with
    {
        MaxBytesInFlight = budget.InFlightBytes,
        MaxReceivingBytes = budget.ReceivingBytes,
        MaxTotalUnread = MaxTotalUnread == long.MaxValue ? MaxTotalUnread : Math.Min(MaxTotalUnread, budget.UnreadBytes),
        MaxIterationOutput = MemoryBudget.Lower(MaxIterationOutput, budget.BurstBytes),
        MaxWaitingResponseBytes = MemoryBudget.Lower(MaxWaitingResponseBytes, budget.BurstBytes),
    };
}
