using Coordination.Server.Operations;
using Coordination.Server.Sessions;
using Coordination.Server.Statistics;

namespace Coordination.Server.Replication;

/// <summary>The server's counters and gauges. Read them only between loop iterations.</summary>
internal sealed class ReplicaStatistics(AppliedState applied, LocalSessions? localSessions, ReplicaOptions options)
{
    private Summary _latency;
    private Summary _frameSize;

    /// <summary>Frames from clients, handshakes included.</summary>
    public long PacketsReceived { get; internal set; }

    /// <summary>Frames to clients, events included.</summary>
    public long PacketsSent { get; internal set; }

    public int Outstanding { get; internal set; }

    /// <summary>The total size of the requests that wait for an earlier write or sync of the same session.</summary>
    public long WaitingBytes { get; internal set; }

    public long AuthenticationFailures { get; internal set; }

    /// <summary>The number of transactions whose recorded digest differed from the digest of the tree after they were applied.</summary>
    public long DigestMismatches { get; internal set; }

    /// <summary>Writes rejected because only the reserved disk space was left, or because the server was read-only.</summary>
    public long WritesRefused { get; internal set; }

    /// <summary>Writes rejected because they would have grown the tree beyond its memory limit.</summary>
    public long GrowthRejected { get; internal set; }

    /// <summary>The memory that the tree needs.</summary>
    public long TreeBytes => applied.State.Tree.MemoryBytes;

    /// <summary>The limit for <see cref="TreeBytes"/>; 0 if there is none.</summary>
    public long MaxTreeBytes => TreeLimit.Bytes == long.MaxValue ? 0 : TreeLimit.Bytes;

    public TreeLimit TreeLimit { get; } = new(options.MaxTreeBytes, options.TreeReserveBytes);

    /// <summary>Request latencies in milliseconds, since the server started or since the last <see cref="Reset"/>.</summary>
    public Summary Latency => _latency;

    /// <summary>Open connections, including those that have no session yet.</summary>
    public int Connections { get; internal set; }

    /// <summary>The number of znodes. As in Apache, the root counts twice.</summary>
    public int NodeCount => applied.State.Tree.Count + 1;

    public int WatchCount => applied.State.Watches!.Count;

    public int EphemeralCount => applied.State.Tree.Indexes.EphemeralCount;

    /// <summary>The total length of all paths, in characters, plus the total size of all data.</summary>
    public long ApproximateDataSize => applied.State.Tree.ApproximateDataSize;

    /// <summary>The number of global sessions.</summary>
    public int SessionCount => applied.State.Sessions.Count;

    public int LocalSessionCount => localSessions?.Count ?? 0;

    /// <summary>Latencies of reads and pings, in milliseconds.</summary>
    public Distribution ReadLatency { get; } = new();

    /// <summary>Latencies of requests that became a transaction, in milliseconds.</summary>
    public Distribution UpdateLatency { get; } = new();

    /// <summary>The wall-clock milliseconds from proposing a transaction to applying it here.</summary>
    public Distribution Propagation { get; } = new();

    /// <summary>Sizes of responses and events, without their length prefixes.</summary>
    public Summary FrameSize => _frameSize;

    /// <summary>The size of the last response or event; -1 before the first.</summary>
    public long LastFrameSize { get; private set; } = -1;

    /// <summary>Bytes of responses, without their length prefixes. As in Apache, pings do not count.</summary>
    public long ResponseBytes { get; internal set; }

    /// <summary>Bytes of frames from clients, with their length prefixes.</summary>
    public long BytesReceived { get; internal set; }

    /// <summary>
    /// The total bytes of all responses and events. <see cref="Reset"/> does not clear it, because the limit on output per event loop
    /// iteration is measured with it.
    /// </summary>
    public long OutputBytes { get; private set; }

    public long WatchBytes { get; internal set; }

    /// <summary>Handshakes for a new or an existing session.</summary>
    public long ConnectionRequests { get; internal set; }

    /// <summary>Sessions that were resumed on a new connection.</summary>
    public long Reattached { get; internal set; }

    public long SessionsExpired { get; internal set; }

    /// <summary>Queued requests that were never started, because their connection closed.</summary>
    public long StaleRequestsDropped { get; internal set; }

    /// <summary>Traffic per top-level znode; null unless monitoring over HTTP is on.</summary>
    public NamespaceTraffic? Namespaces { get; set; }

    /// <summary>Resets the counters, for <c>srst</c>.</summary>
    public void Reset()
    {
        PacketsReceived = 0;
        PacketsSent = 0;
        _latency = default;
        _frameSize = default;
        LastFrameSize = -1;
        ResponseBytes = 0;
        ReadLatency.Reset();
        UpdateLatency.Reset();
        Propagation.Reset();
        BytesReceived = 0;
        WatchBytes = 0;
        ConnectionRequests = 0;
        Reattached = 0;
        SessionsExpired = 0;
        StaleRequestsDropped = 0;
        Namespaces?.Reset();
        applied.State.Watches!.Statistics.Reset();
    }

    internal void AddLatency(bool isUpdate, long milliseconds)
    {
        _latency.Add(milliseconds);
        (isUpdate ? UpdateLatency : ReadLatency).Add(milliseconds);
    }

    internal void AddFrame(int size)
    {
        _frameSize.Add(size);
        LastFrameSize = size;
        OutputBytes += size;
    }
}
