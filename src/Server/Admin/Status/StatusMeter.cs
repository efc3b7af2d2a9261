using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;

namespace Coordination.Server.Admin;

/// <summary>
/// Publishes the server's metrics as observable instruments of a <see cref="Meter"/>. All instruments that a listener polls together read
/// the same <see cref="ServerStatus"/>. If the event loop does not provide a status, they report nothing instead of old values.
/// </summary>
internal sealed class StatusMeter(Meter meter, StatusSource source)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);
    private static readonly string[] Roles = ["standalone", "leader", "follower", "observer", "read-only", "leaderelection"];

    private readonly Lock _gate = new();
    private readonly HashSet<string> _observed = [];
    private ServerStatus? _status;
    private long _fetchedAt;

    private delegate IEnumerable<Measurement<long>> Reader(ServerStatus status);

    public void Publish()
    {
        // Apache's znode_count counts the root twice.
        Gauge("coordination.server.znodes", "{znode}", "Znodes, including those under /zookeeper.", s => [new(s["znode_count"]!.Value - 1)]);
        Gauge("coordination.server.ephemerals", "{znode}", "Ephemeral znodes.", Number("ephemerals_count"));
        Gauge("coordination.server.data.size", "By",
            "Approximate size of the tree: the data and path lengths of all znodes.", Number("approximate_data_size"));
        Gauge("coordination.server.watches", "{watch}", "Data watches and child watches.", Number("watch_count"));
        Gauge("coordination.server.sessions", "{session}", "Sessions.", Number("global_sessions"));
        Gauge("coordination.server.requests.outstanding", "{request}", "Requests received but not yet answered.", Number("outstanding_requests"));
        Gauge("coordination.server.unread", "By", "Bytes of responses and watch events that clients have not read.", Number("unread_bytes"));
        Counter("coordination.server.writes.refused", "{request}",
            "Writes rejected because free disk space was below the reserve.", Number("disk_rejected_writes"));
        Gauge("coordination.server.memory.tree.usage", "By", "Memory that the znodes and their ACLs need.", Number("memory_tree_bytes"));
        Gauge("coordination.server.memory.tree.limit", "By",
            "Memory that the tree may use; 0 for no limit.", s => [new(s["memory_tree_limit_bytes"] ?? 0)]);
        Counter("coordination.server.memory.writes.rejected", "{request}",
            "Writes rejected because they would have grown the tree beyond its memory limit.", Number("memory_rejected_writes"));
        Gauge("coordination.server.tls.certificate.remaining", "s",
            "Time until a certificate of the server expires.", Number("tls_certificate_expiry_seconds", tag: "coordination.port"));
        Gauge("coordination.server.restore.hold.remaining", "ms",
            "Time until new sessions are accepted after a restore.", s => [new(s["restore_hold_remaining_ms"] ?? 0)]);
        Gauge("coordination.server.uptime", "ms", "Time since the server started.", Number("uptime"));
        Gauge("coordination.server.read.latency", "ms",
            "Time from receiving a read to responding, since startup or the last reset.", Percentiles("readlatency"));
        Gauge("coordination.server.update.latency", "ms",
            "Time from receiving a write to responding, since startup or the last reset.", Percentiles("updatelatency"));

        Gauge("coordination.server.role", "{server}", "1 for the server's current role, and 0 for every other role.",
            s => Roles.Select(role => new Measurement<long>(role == s.Mode ? 1 : 0, Tag("coordination.role", role))));
        Gauge("coordination.server.epoch", "{epoch}", "The epoch of the last leader that this member joined.", Number("current_epoch"));
        Counter("coordination.server.elections", "{election}", "Times that this member started to look for a leader.", Number("looking_count"));
        Counter("coordination.server.proposals", "{transaction}", "Transactions that this member proposed as leader.", Number("proposal_count"));
        Counter("coordination.server.commits", "{transaction}", "Transactions that this member committed as leader.", Number("commit_count"));
        Gauge("coordination.server.learner.lag", "{transaction}",
            "Proposals that a follower has not acknowledged.", Number("learner_lag_transactions"));
        Gauge("coordination.server.learner.lag.duration", "ms",
            "How long the leader has been waiting for a follower's acknowledgement.", Number("learner_lag_time"));
        Gauge("coordination.server.learner.backlog", "By", "Bytes buffered for a follower or an observer.", Number("learner_backlog_bytes"));
        Counter("coordination.server.learner.syncs", "{sync}", "Times that this member brought a follower or an observer up to date.",
            s => Syncs(s, "learner_diff_count", "diff").Concat(Syncs(s, "learner_snap_count", "snapshot")));
    }

    private static Reader Number(string name, string tag = "coordination.member") => status => status.Find<NumberMetric>(name)
        .Select(metric => metric.Key is null
            ? new Measurement<long>((long)metric.Value)
            : new Measurement<long>((long)metric.Value, Tag(tag, metric.Key)));

    private static Reader Percentiles(string name) => status => status.Find<SummaryMetric>(name).Single().Percentiles
        .Select(static quantile => new Measurement<long>((long)quantile.Value, Tag("quantile", quantile.Share)));

    private static IEnumerable<Measurement<long>> Syncs(ServerStatus status, string name, string method) => status.Find<NumberMetric>(name)
        .Select(metric => new Measurement<long>((long)metric.Value, Tag("coordination.member", metric.Key), Tag("coordination.method", method)));

    private static KeyValuePair<string, object?> Tag(string name, object? value) => new(name, value);

    private void Gauge(string name, string unit, string description, Reader read) =>
        meter.CreateObservableGauge(name, () => Observe(name, read), unit, description);

    private void Counter(string name, string unit, string description, Reader read) =>
        meter.CreateObservableCounter(name, () => Observe(name, read), unit, description);

    private IEnumerable<Measurement<long>> Observe(string name, Reader read)
    {
        lock (_gate)
        {
            // Fetch a new status for each round of polling. A listener does not announce a new round, so assume that one has begun when an
            // instrument is polled a second time.
            if (_observed.Contains(name))
                _observed.Clear();
            if (_observed.Count == 0 || Stopwatch.GetElapsedTime(_fetchedAt) > MaxAge)
                (_status, _fetchedAt) = (Fetch(), Stopwatch.GetTimestamp());

            _observed.Add(name);
            return _status is null ? [] : read(_status);
        }
    }

    [SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Observable instruments are synchronous.")]
    private ServerStatus? Fetch()
    {
        try
        {
            // Use the system clock for the timeout, because the blocked caller could not advance a manual clock.
            return source.GetAsync().WaitAsync(Timeout, TimeProvider.System).GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is TimeoutException or InvalidOperationException)
        {
            return null;
        }
    }
}
