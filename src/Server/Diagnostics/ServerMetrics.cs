using System.Diagnostics.Metrics;
using Coordination.Protocol;
using Coordination.Server.Statistics;

namespace Coordination.Server.Diagnostics;

/// <summary>Records connection, traffic and disk metrics, both in a .NET <see cref="Meter"/> and for the server's status reports.</summary>
internal sealed class ServerMetrics
{
    public const string MeterName = "Coordination.Server";

    private static readonly InstrumentAdvice<double> SyncBuckets = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly InstrumentAdvice<double> SnapshotBuckets = new()
    {
        HistogramBucketBoundaries = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300],
    };

    private static readonly SharedMeter<Instruments> Shared = new(MeterName, static meter => new(meter));

    private readonly Instruments _instruments;
    private readonly Lock _gate = new();
    private readonly (Distribution SyncTimes, Distribution BatchSizes, Distribution SnapshotTimes) _disk = (new(), new(), new());
    private ConnectionEvents _events;
    private long _connections;
    private long _syncBeganAt;

    /// <param name="meters">The host's factory, or null to use the meter that all such servers share.</param>
    public ServerMetrics(IMeterFactory? meters)
    {
        _instruments = meters is null ? Shared.Join() : new(meters.Create(MeterName));
        if (meters is not null)
            Shared.ReplaceAfter(_instruments.SlowReaders);
    }

    public Meter Meter => _instruments.Meter;

    public long OpenConnections => Volatile.Read(ref _connections);

    /// <summary>The counts of connection events since startup or the last <see cref="Reset"/>.</summary>
    public ConnectionEvents Events => _events;

    /// <summary>The number of response bytes that clients have not read yet, as of the last event loop iteration.</summary>
    public long UnreadBytes { get; set; }

    /// <summary>The <see cref="System.Diagnostics.Stopwatch"/> timestamp at which the running fsync began, or 0 if none is running.</summary>
    public long SyncBeganAt => Volatile.Read(ref _syncBeganAt);

    public ReplicationLatency Replication { get; } = new();

    public RecoveryStatistics Recovery { get; set; }

    /// <summary>Releases the instruments. The server calls this once, when it has stopped or failed to start.</summary>
    public void Close() => Shared.Leave(_instruments);

    /// <summary>Counts the frames that one loop iteration received and sent.</summary>
    public void Traffic(long received, long sent)
    {
        if (received > 0)
            _instruments.Requests.Add(received);
        if (sent > 0)
            _instruments.PacketsSent.Add(sent);
    }

    public void ConnectionOpened() => Interlocked.Increment(ref _connections);

    public void ConnectionClosed() => Interlocked.Decrement(ref _connections);

    public void ConnectionRefused() => Count(ref _events.Refused, _instruments.ConnectionsRefused);

    public void HandshakeFailed() => Count(ref _events.HandshakesFailed, _instruments.HandshakesFailed);

    public void ConnectionDropped() => Count(ref _events.Dropped, _instruments.ConnectionsDropped);

    public void SessionlessExpired() => Count(ref _events.SessionlessExpired, _instruments.SessionlessExpired);

    public void SlowReaderDisconnected() => _instruments.SlowReaders.Add(1);

    public void LargeRequestRejected() => _events.LargeRequestsRejected++;

    public void RequestThrottled() => _events.Throttled++;

    public void SyncBegan(long timestamp) => Volatile.Write(ref _syncBeganAt, timestamp);

    public void SyncEnded() => Volatile.Write(ref _syncBeganAt, 0);

    public void Synced(TimeSpan duration, int entries)
    {
        _instruments.SyncDuration.Record(duration.TotalSeconds);
        _instruments.SyncBatch.Record(entries);
        lock (_gate)
        {
            _disk.SyncTimes.Add((long)duration.TotalMilliseconds);
            _disk.BatchSizes.Add(entries);
        }
    }

    public void SnapshotWritten(TimeSpan duration)
    {
        _instruments.SnapshotDuration.Record(duration.TotalSeconds);
        lock (_gate)
            _disk.SnapshotTimes.Add((long)duration.TotalMilliseconds);
    }

    /// <summary>Reads the distributions that the storage threads write, under their lock.</summary>
    /// <param name="read">Receives the milliseconds per fsync, the transactions per fsync and the milliseconds per snapshot.</param>
    public void ReadDisk(Action<Distribution, Distribution, Distribution> read)
    {
        lock (_gate)
            read(_disk.SyncTimes, _disk.BatchSizes, _disk.SnapshotTimes);
    }

    /// <summary>Resets the statistics in the status reports (<c>srst</c>). The meter's counters and histograms keep counting.</summary>
    public void Reset()
    {
        _events = default;
        Replication.Reset();
        lock (_gate)
        {
            _disk.SyncTimes.Reset();
            _disk.BatchSizes.Reset();
            _disk.SnapshotTimes.Reset();
        }
    }

    // The count is updated atomically, because transports call this from their own threads.
    private static void Count(ref long count, Counter<long> instrument)
    {
        Interlocked.Increment(ref count);
        instrument.Add(1);
    }

    private sealed class Instruments(Meter meter)
    {
        public Meter Meter { get; } = meter;

        public Counter<long> Requests { get; } = meter.CreateCounter<long>("coordination.server.requests", "{request}",
            "Requests received from clients, including handshakes and pings.");

        public Counter<long> PacketsSent { get; } = meter.CreateCounter<long>("coordination.server.packets.sent", "{packet}",
            "Responses and watch events sent to clients.");

        public Counter<long> ConnectionsDropped { get; } = meter.CreateCounter<long>(
            "coordination.server.connections.dropped", "{connection}", "Connections that the client ended without closing its session.");

        public Counter<long> SessionlessExpired { get; } = meter.CreateCounter<long>(
            "coordination.server.connections.sessionless_expired", "{connection}",
                "Connections closed because they did not open a session in time.");

        public Counter<long> ConnectionsRefused { get; } = meter.CreateCounter<long>(
            "coordination.server.connections.refused", "{connection}", "Connections rejected because a limit was reached.");

        public Counter<long> SlowReaders { get; } = meter.CreateCounter<long>(
            "coordination.server.connections.slow_readers", "{connection}",
                "Connections closed because the client did not read its responses or events.");

        public Counter<long> HandshakesFailed { get; } = meter.CreateCounter<long>(
            "coordination.server.tls.handshakes.failed", "{handshake}", "TLS handshakes that failed or timed out.");

        public Histogram<double> SyncDuration { get; } = meter.CreateHistogram<double>("coordination.server.log.sync.duration", "s",
            "Time to append and fsync one batch of transactions.", tags: null, SyncBuckets);

        public Histogram<int> SyncBatch { get; } = meter.CreateHistogram<int>(
            "coordination.server.log.sync.batch", "{transaction}", "Transactions per fsync.");

        public Histogram<double> SnapshotDuration { get; } = meter.CreateHistogram<double>("coordination.server.snapshot.duration", "s",
            "Time to write one snapshot.", tags: null, SnapshotBuckets);
    }
}

/// <summary>How often connections were rejected, closed or paused, by cause.</summary>
internal struct ConnectionEvents
{
    public long Refused;
    public long HandshakesFailed;
    public long Dropped;
    public long SessionlessExpired;
    public long LargeRequestsRejected;
    public long Throttled;
}
