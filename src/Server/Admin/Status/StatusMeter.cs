using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Coordination.Server.Diagnostics;

namespace Coordination.Server.Admin;

/// <summary>
/// The observable instruments of one <see cref="Meter"/>. An instrument cannot be removed from its meter, so the meter's servers share one
/// set of them. If a server's event loop does not provide a status, they report nothing for it instead of old values.
/// </summary>
internal sealed class StatusMeter(Meter meter)
{
    private static readonly string[] Roles = ["standalone", "leader", "follower", "observer", "read-only", "leaderelection"];
    private static readonly ConditionalWeakTable<Meter, StatusMeter> OfMeters = [];
    private static ImmutableList<RunningServer> _running = [];

    private delegate IEnumerable<Measurement<long>> Reader(ServerStatus status);

    /// <summary>Reports a server until <see cref="Remove"/> is called.</summary>
    public static void Add(ServerMetrics metrics, StatusSource source)
    {
        ImmutableInterlocked.Update(ref _running, servers => servers.Add(new(metrics, new(source))));
        var instruments = new StatusMeter(metrics.Meter);
        if (OfMeters.TryAdd(metrics.Meter, instruments))
            instruments.Publish();
    }

    public static void Remove(ServerMetrics metrics) =>
        ImmutableInterlocked.Update(ref _running, servers => servers.RemoveAll(server => server.Metrics == metrics));

    private void Publish()
    {
        meter.CreateObservableUpDownCounter("coordination.server.connections", Connections, "{connection}", "Open client connections.");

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

    private IEnumerable<Measurement<long>> Observe(string name, Reader read) =>
        Servers().Select(server => server.Status.For(name)).OfType<ServerStatus>().SelectMany(read.Invoke);

    // OpenTelemetry keeps only one of several observations with the same name and tags, so every meter reports the total of the process.
    private IEnumerable<Measurement<long>> Connections() =>
        Servers().Any() ? [new(_running.Sum(static server => server.Metrics.OpenConnections))] : [];

    private IEnumerable<RunningServer> Servers() => _running.Where(server => server.Metrics.Meter == meter);

    private sealed record RunningServer(ServerMetrics Metrics, PolledStatus Status);
}
