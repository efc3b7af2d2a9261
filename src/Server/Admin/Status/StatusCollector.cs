using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Clients;

namespace Coordination.Server.Admin;

/// <summary>
/// Creates the <see cref="ServerStatus"/>. It runs on the event loop, so it only reads counters and quotas, and walks no
/// part of the tree except, once, the root of a newly registered application.
/// </summary>
internal static class StatusCollector
{
    /// <summary>A server whose fsync has run for this long is not ready, because no write can commit until the fsync ends.</summary>
    private static readonly TimeSpan StuckSync = TimeSpan.FromSeconds(2);

    public static ServerStatus Collect(CommandContext server, ClientTraffic traffic)
    {
        string? notReady = NotReadyReason(server);
        MetricList metrics = new(server.Now.MonotonicMilliseconds);

        // Apache's mntr starts with these lines, followed by peer_state.
        metrics.Text("version", ServerVersion.Full);
        metrics.Text("server_state", server.Mode);
        if (server.Ensemble is { } peer)
            EnsembleMetrics.Add(metrics, peer, server.Metrics.Replication, server.PeerCheck);
        metrics.Gauge("ready", notReady is null ? 1 : 0);
        metrics.Gauge("uptime", server.UptimeMilliseconds);
        if (server.HoldRemaining is { } hold)
            metrics.Gauge("restore_hold_remaining_ms", (long)hold.TotalMilliseconds);
        if (server.Options.Admin.IsOn)
            metrics.Gauge("admin_users", server.Options.Admin.EffectiveUsers.Count);
        metrics.Gauge("inherit_acls", server.State.Access.InheritsAcls ? 1 : 0);
        if (!server.State.Access.IgnoresRevocations)
            metrics.Gauge("revoked_certificates", traffic.Revocations.Count);

        // A failed server provides no status, so this value is always 0 here. The Prometheus endpoint reports 1 after a failure.
        metrics.Counter("unrecoverable_error_count", 0);
        AddTree(metrics, server);
        QuotaMetrics.Add(metrics, server.State.Quotas, server.State.Tree, server.Statistics.TreeLimit);
        AddConnections(metrics, server, traffic);
        AddRequests(metrics, server.Statistics, server.Metrics.Events);
        AddStorage(metrics, server);
        return new ServerStatus
        {
            Mode = server.Mode,
            ServerId = server.Ensemble?.Options.Sid,
            LastZxid = server.LastZxid,
            IsServing = server.IsServing,
            IsReadOnly = server.IsReadOnly,
            RefusesWrites = server.RefusesWrites,
            IsMemoryNearlyFull = MemoryMonitor.IsNearlyFull(server.Statistics),
            IsHeld = server.HoldRemaining is not null,
            NotReadyReason = notReady,
            Metrics = metrics.ToImmutable(),
        };
    }

    private static string? NotReadyReason(CommandContext server) => server switch
    {
        { IsReadOnly: true } => "There is no leader. The server is in read-only mode.",
        { IsServing: false } or { Ensemble.Status.IsEstablished: false } => "There is no leader, or this member is still catching up with it.",
        { Ensemble.LeadsWithoutQuorum: true } => "This leader has too few followers to commit a write.",
        { ServesClients: false, Ensemble.Membership.Committed.Members.Count: 1 } =>
            "With leaderServes=no, the ensemble's only member accepts no clients. Remove the setting.",
        { HoldRemaining: { } hold } => $"After a restore, no session opens for up to {TimeSpan.FromSeconds((long)hold.TotalSeconds)}. If "
            + "all clients of the old ensemble have stopped, run 'coordination end-hold'.",
        { RefusesWrites: true } => "Writes are rejected because free disk space is below the reserve.",
        { Metrics.SyncBeganAt: not 0 and var began } when Stopwatch.GetElapsedTime(began) >= StuckSync =>
            Invariant($"An fsync of the transaction log has been running for more than {StuckSync.TotalSeconds} s."),
        _ => null,
    };

    private static void AddTree(MetricList metrics, CommandContext server)
    {
        ReplicaStatistics replica = server.Statistics;
        metrics.Gauge("znode_count", replica.NodeCount);
        metrics.Gauge("ephemerals_count", replica.EphemeralCount);
        metrics.Gauge("approximate_data_size", replica.ApproximateDataSize);
        metrics.Gauge("memory_tree_bytes", replica.TreeBytes);
        if (replica.MaxTreeBytes > 0)
            metrics.Gauge("memory_tree_limit_bytes", replica.MaxTreeBytes);
        metrics.Counter("memory_rejected_writes", replica.GrowthRejected);
        metrics.Gauge("memory_watch_bytes", server.Watches.Bytes);
        metrics.Counter("memory_rejected_watches", server.Watches.Statistics.Rejected);
        metrics.Counter("digest_mismatches_count", server.Metrics.Recovery.DigestMismatches + replica.DigestMismatches);
        metrics.Gauge("watch_count", replica.WatchCount);
        metrics.Basic("node_created_watch_count", server.Watches.Statistics.Of(WatchEventType.NodeCreated));
        metrics.Basic("node_deleted_watch_count", server.Watches.Statistics.Of(WatchEventType.NodeDeleted));
        metrics.Basic("node_changed_watch_count", server.Watches.Statistics.Of(WatchEventType.NodeDataChanged));
        metrics.Basic("node_children_watch_count", server.Watches.Statistics.Of(WatchEventType.NodeChildrenChanged));
        if (replica.Namespaces is not { } traffic)
            return;

        foreach ((string key, NamespaceTraffic.Usage usage) in traffic.Namespaces)
        {
            if (usage.Reads.Count > 0)
                metrics.Totals("read_per_namespace", usage.Reads, key);
            if (usage.Writes.Count > 0)
                metrics.Totals("write_per_namespace", usage.Writes, key);
        }
    }

    private static void AddConnections(MetricList metrics, CommandContext server, ClientTraffic traffic)
    {
        (ReplicaStatistics replica, ConnectionEvents events) = (server.Statistics, server.Metrics.Events);
        metrics.Gauge("global_sessions", replica.SessionCount);
        metrics.Gauge("local_sessions", replica.LocalSessionCount);
        metrics.Counter("stale_sessions_expired", replica.SessionsExpired);
        metrics.Gauge("num_alive_connections", traffic.Clients.Count);
        metrics.Gauge("unread_bytes", server.Metrics.UnreadBytes);
        metrics.Counter("connection_request_count", replica.ConnectionRequests);
        metrics.Counter("connection_revalidate_count", replica.Reattached);
        metrics.Counter("connection_rejected", events.Refused);
        metrics.Counter("connection_drop_count", events.Dropped);
        metrics.Counter("sessionless_connections_expired", events.SessionlessExpired);
        metrics.Fraction("connection_drop_probability", traffic.DropProbability);
        metrics.Totals("connection_token_deficit", traffic.TokenDeficit);
        metrics.Gauge("auth_failed_count", replica.AuthenticationFailures);
        metrics.Counter("unsuccessful_handshake", events.HandshakesFailed);
        metrics.Gauge("outstanding_tls_handshake", server.Handshakes?.Count ?? 0);
        metrics.Counter("tls_handshake_exceeded", server.Handshakes?.Exceeded ?? 0);
        ClientCertificateMetrics.Add(metrics, server);
        foreach ((string port, TlsCertificates? certificates) in server.Certificates)
        {
            if (certificates is not null)
                metrics.Gauge("tls_certificate_expiry_seconds", (long)certificates.TimeToExpiry.TotalSeconds, port);
        }
    }

    private static void AddRequests(MetricList metrics, ReplicaStatistics replica, ConnectionEvents events)
    {
        // Apache declares the packet counts as gauges.
        metrics.Gauge("packets_received", replica.PacketsReceived);
        metrics.Gauge("packets_sent", replica.PacketsSent);
        metrics.Gauge("outstanding_requests", replica.Outstanding);
        metrics.Counter("bytes_received_count", replica.BytesReceived);
        metrics.Counter("response_bytes", replica.ResponseBytes);
        metrics.Counter("watch_bytes", replica.WatchBytes);
        metrics.Counter("large_requests_rejected", events.LargeRequestsRejected);
        metrics.Counter("request_throttle_wait_count", events.Throttled);
        metrics.Counter("stale_requests_dropped", replica.StaleRequestsDropped);
        metrics.Gauge("last_client_response_size", replica.LastFrameSize);
        metrics.Gauge("max_client_response_size", replica.FrameSize.Count == 0 ? -1 : replica.FrameSize.Max);
        metrics.Gauge("min_client_response_size", replica.FrameSize.Count == 0 ? -1 : replica.FrameSize.Min);
        metrics.Fraction("avg_latency", Math.Round(replica.Latency.Average, 4));
        metrics.Gauge("max_latency", replica.Latency.Max);
        metrics.Gauge("min_latency", replica.Latency.Min);
        metrics.Detailed("readlatency", replica.ReadLatency);
        metrics.Detailed("updatelatency", replica.UpdateLatency);
        metrics.Detailed("propagation_latency", replica.Propagation);
    }

    private static void AddStorage(MetricList metrics, CommandContext server)
    {
        RecoveryStatistics start = server.Metrics.Recovery;
        metrics.Once("startup_snap_load_time", (long)start.SnapshotLoad.TotalMilliseconds);
        metrics.Once("startup_txns_load_time", start.Transactions > 0 ? (long)start.Replay.TotalMilliseconds : null);
        metrics.Once("startup_txns_loaded", start.Transactions > 0 ? start.Transactions : null);
        metrics.Once("dbinittime", (long)(start.SnapshotLoad + start.Replay).TotalMilliseconds);
        metrics.Counter("disk_rejected_writes", server.Statistics.WritesRefused);
        server.Metrics.ReadDisk((syncTimes, batchSizes, snapshotTimes) =>
        {
            metrics.Basic("fsynctime", syncTimes);
            metrics.Counter("fsync_threshold_exceed_count", syncTimes.CountFrom((long)server.Options.SlowSyncThreshold.TotalMilliseconds));
            metrics.Basic("sync_processor_batch_size", batchSizes);
            metrics.Detailed("sync_processor_queue_flush_time_ms", syncTimes);
            metrics.Basic("snapshottime", snapshotTimes);
        });
    }
}
