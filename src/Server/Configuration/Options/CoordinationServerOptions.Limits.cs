using Coordination.Server.Replication;
using Coordination.Server.Storage;

namespace Coordination.Server;

public sealed partial class CoordinationServerOptions
{
    /// <summary>The maximum number of connections per client address and certificate subject (<c>maxClientCnxns</c>).</summary>
    /// <value>A number of connections, or 0 for no limit. Default: 0.</value>
    public int MaxConnectionsPerAddress { get; set; }

    /// <summary>The maximum total number of connections (<c>maxCnxns</c>).</summary>
    /// <value>A number of connections, or 0 to apply only the process's open file limit. Default: 0.</value>
    public int MaxConnections { get; set; }

    /// <summary>The maximum size of a request (<c>jute.maxbuffer</c>). A larger request closes the connection.</summary>
    /// <value>1024 bytes to 1 GiB. Default: 1048575 bytes.</value>
    public int MaxRequestSize { get; set; } = 0xfffff;

    /// <summary>The maximum size in bytes of a transaction that a member reads from a peer or from the log.</summary>
    internal int MaxTransactionSize => (int)Math.Min(2L * MaxRequestSize, Array.MaxLength - LogRecord.Overhead);

    /// <summary>
    /// The number of requests in progress above which the server stops reading new ones (<c>globalOutstandingLimit</c>). Each connection
    /// can always have one request in progress.
    /// </summary>
    /// <value>1 or more. Default: 5000.</value>
    public int MaxOutstandingRequests { get; set; } = 5000;

    /// <summary>
    /// The limit on response bytes that a client can leave unread, not counting one response of any size
    /// (<c>coordination.maxUnreadBytes</c>). When a quarter of this amount is unread, the server stops reading the client's requests and
    /// <see cref="MaxUnreadTime"/> applies. Watch events can still add to the unread bytes; above four times this amount, the client is
    /// disconnected immediately.
    /// </summary>
    /// <value>1024 bytes or more. Default: 4 MiB.</value>
    public int MaxUnreadBytes { get; set; } = 4 << 20;

    /// <summary>
    /// The time limit for a slow client (<c>coordination.maxUnreadTime</c>). Once a quarter of <see cref="MaxUnreadBytes"/> is waiting for
    /// a client, the client must read that many bytes within this time, or it is disconnected.
    /// </summary>
    /// <value>1 ms to 24 days. Default: 30 s.</value>
    public TimeSpan MaxUnreadTime { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The number of response bytes that all clients together can leave unread (<c>coordination.maxTotalUnreadBytes</c>). Above this, the
    /// clients with the most unread data are disconnected. A small <see cref="MemoryLimit"/> lowers this limit, unless it is 0.
    /// </summary>
    /// <value>A number of bytes, or 0 for no limit. Default: 1 GiB.</value>
    public long MaxTotalUnreadBytes { get; set; } = 1 << 30;

    /// <summary>
    /// The maximum total length of the paths of one session's ephemeral znodes (<c>coordination.maxEphemeralBytesPerSession</c>). A create
    /// that exceeds it fails.
    /// </summary>
    /// <value>
    /// 1024 bytes or more. Null means <see cref="MaxRequestSize"/>, which keeps every close-session transaction small enough for Apache
    /// ZooKeeper to read. Default: null.
    /// </value>
    public long? MaxEphemeralBytes { get; set; }

    /// <summary>
    /// The maximum number of watches per session (<c>coordination.maxWatchesPerSession</c>). Each kind of watch on a path counts
    /// separately. Further watches are rejected.
    /// </summary>
    /// <value>A number of watches, or 0 for no limit. Default: 100000.</value>
    public int MaxWatchesPerSession { get; set; } = 100_000;

    /// <summary>The maximum number of watches across all sessions (<c>coordination.maxWatches</c>).</summary>
    /// <value>A number of watches, or 0 for no limit. Default: 10000000.</value>
    public int MaxWatches { get; set; } = 10_000_000;

    /// <summary>
    /// A second limit on requests in progress (<c>requestThrottleLimit</c>). The lower of this and <see cref="MaxOutstandingRequests"/>
    /// applies.
    /// </summary>
    /// <value>A number of requests, or 0 for no limit. Default: 0.</value>
    public int RequestThrottleLimit { get; set; }

    /// <summary>The size above which a request counts toward <see cref="LargeRequestMaxBytes"/> (<c>largeRequestThreshold</c>).</summary>
    /// <value>A number of bytes, or -1 if no request counts as large. Default: -1.</value>
    public int LargeRequestThreshold { get; set; } = -1;

    /// <summary>
    /// The maximum total size of large requests in flight on all connections (<c>largeRequestMaxBytes</c>). A request that exceeds it
    /// closes its connection.
    /// </summary>
    /// <value>1 byte or more. Default: 100 MiB.</value>
    public int LargeRequestMaxBytes { get; set; } = 100 << 20;

    /// <summary>
    /// The server's memory budget (<c>coordination.memoryLimitInKb</c>). The tree can use about a third of it, and writes that would grow
    /// the tree further are rejected with error -119. The limits of the buffers are also derived from it.
    /// </summary>
    /// <value>
    /// At least 1 MiB, 0 for no limit, or null for the memory that .NET can use: the GC heap limit, 75% of a container's limit, or the
    /// machine's memory. Default: null.
    /// </value>
    public long? MemoryLimit { get; set; }

    internal MemoryBudget MemoryBudget =>
        new((MemoryLimit ?? GC.GetGCMemoryInfo().TotalAvailableMemoryBytes) is > 0 and var limit ? limit : long.MaxValue, MaxRequestSize);

    internal long EffectiveMemoryLimit => MemoryBudget.Limit;

    /// <summary>Limits how fast sessions can be opened (<c>connectionMaxTokens</c> and related settings).</summary>
    /// <value>The token bucket settings. Default: no throttle.</value>
    public ConnectionThrottleOptions ConnectionThrottle { get; } = new();

    /// <summary>Whether <c>jute.maxbuffer</c> was set somewhere that Apache ZooKeeper does not read it, such as <c>zoo.cfg</c>.</summary>
    internal bool ApacheIgnoresMaxRequestSize { get; set; }
}
