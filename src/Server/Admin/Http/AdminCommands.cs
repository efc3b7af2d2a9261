using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Diagnostics;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Storage;
using Coordination.Server.Tree;
using Microsoft.AspNetCore.Http;
using Fields = System.Collections.Generic.IEnumerable<(string Name, object? Value)>;

namespace Coordination.Server.Admin;

/// <summary>One command of the AdminServer.</summary>
/// <param name="Names">The primary name, then its aliases.</param>
/// <param name="Run">Returns the fields of the reply. Null for a command that a separate class implements.</param>
internal sealed record AdminCommand(string[] Names, Func<CommandCall, Fields>? Run)
{
    public string Name => Names[0];

    public string Method { get; init; } = "GET";

    /// <summary>Whether the command fails on a member without a leader.</summary>
    public bool NeedsQuorum { get; init; } = true;

    /// <summary>Whether the caller must pass the <see cref="AdminAuthorizer"/>.</summary>
    public bool IsProtected { get; init; }

    /// <summary>Whether the reply names the znodes of all clients. With inherited ACLs, such a command needs authorization.</summary>
    public bool ListsPaths { get; init; }

    /// <summary>Whether the command and the enumeration of its result run on the event loop. If so, they must not do I/O.</summary>
    public bool RunsOnLoop { get; init; }

    public bool ReadsDisk { get; init; }
}

/// <summary>The input of a command.</summary>
/// <param name="Server">The live state. Outside the event loop, read only its options and endpoints.</param>
/// <param name="Status">The status snapshot taken for this request.</param>
/// <param name="Disk">Disk statistics. Null unless <see cref="AdminCommand.ReadsDisk"/> is set.</param>
/// <param name="Traffic">The client connections. Null unless <see cref="AdminCommand.RunsOnLoop"/> is set.</param>
internal sealed record CommandCall(
    CommandContext Server, ServerStatus Status, SystemStatistics? Disk, IQueryCollection Query, ClientTraffic? Traffic = null);

/// <summary>The commands of Apache ZooKeeper 3.9's AdminServer, with the same JSON fields, plus this server's own commands.</summary>
internal static class AdminCommands
{
    public static IReadOnlyList<AdminCommand> All { get; } =
    [
        new(["close_untrusted"], TrustCommands.CloseUntrusted) { IsProtected = true, Method = "POST", NeedsQuorum = false },
        new(["configuration", "conf", "config"], static call => Configuration(call.Server)),
        new(["connection_stat_reset", "crst"], ResetConnections) { IsProtected = true, RunsOnLoop = true },
        new(["connections", "cons"], static call => AdminListings.Connections(call, brief: false)) { RunsOnLoop = true },
        new(["dirs"], static call => [("datadir_size", call.Disk!.DataBytes), ("logdir_size", call.Disk.LogBytes)]) { ReadsDisk = true },
        new(["dump"], AdminListings.Sessions) { RunsOnLoop = true, ListsPaths = true },
        new([EndHoldCommand.Name], null) { IsProtected = true, Method = "POST" },
        new(["environment", "env", "envi"], static _ => EnviCommand.Properties()) { NeedsQuorum = false },
        new(["get_trace_mask", "gtmk"], static call => [("tracemask", call.Server.TraceMask.Value)]) { NeedsQuorum = false },
        new(["hash"], static call => [("digests", call.Server.Digests.Newest().Select(Digest))]) { RunsOnLoop = true },
        new(["initial_configuration", "icfg"], static call => [("initial_configuration", InitialConfiguration(call.Server.Options))]),
        new(["is_read_only", "isro"], static call => [("read_only", call.Status.IsReadOnly)]),
        new(["last_snapshot", "lsnp"], LastSnapshot) { ReadsDisk = true },
        new(["leader", "lead"], AdminEnsembleCommands.Leader) { RunsOnLoop = true },
        new(["monitor", "mntr"], static call => MntrCommand.Flatten(call.Status, DescriptorCount.Open(), DescriptorCount.Max())),

        // Accepted for scripts that reset all statistics. The "observers" command reports no counts, so there is nothing to reset.
        new(["observer_connection_stat_reset", "orst"], static _ => []) { IsProtected = true },
        new(["observers", "obsr"], AdminEnsembleCommands.Observers) { RunsOnLoop = true },
        new(["restore", "rest"], null) { IsProtected = true, Method = "POST" },
        new(["ruok"], static _ => []),
        new(["server_stats", "srvr"], ServerStats) { ReadsDisk = true },
        new(["set_trace_mask", "stmk"], SetTraceMask) { IsProtected = true, NeedsQuorum = false },
        new(["snapshot", "snap"], null) { IsProtected = true },
        new(["stat_reset", "srst"], ResetServer) { IsProtected = true, RunsOnLoop = true },
        new(["stats", "stat"], static call => ServerStats(call).Concat(AdminListings.Connections(call, brief: true)))
        {
            ReadsDisk = true,
            RunsOnLoop = true,
        },
        new(["system_properties", "sysp"], SystemProperties) { NeedsQuorum = false },
        new([TransferCommand.Name], null) { IsProtected = true, Method = "POST" },
        new(["trust"], TrustCommands.Report) { IsProtected = true, RunsOnLoop = true, NeedsQuorum = false },
        new(["voting_view"], AdminEnsembleCommands.VotingView) { RunsOnLoop = true },
        new(["watch_summary", "wchs"], AdminListings.WatchSummary) { RunsOnLoop = true },
        new(["watches", "wchc"], AdminListings.WatchesBySession) { RunsOnLoop = true, ListsPaths = true },
        new(["watches_by_path", "wchp"], AdminListings.WatchesByPath) { RunsOnLoop = true, ListsPaths = true },
        new(["zabstate"], AdminEnsembleCommands.ZabState) { RunsOnLoop = true, NeedsQuorum = false },
    ];

    public static AdminCommand? Find(string name) => All.FirstOrDefault(command => command.Names.Contains(name, StringComparer.Ordinal));

    public static Fields Nested(params Fields fields) => fields;

    private static Fields Configuration(CommandContext server) =>
    [
        ("client_port", server.Endpoint?.Port ?? -1),
        ("data_dir", server.SnapshotDirectory),
        ("data_log_dir", server.LogDirectory),
        ("tick_time", (long)server.Options.TickTime.TotalMilliseconds),
        ("max_client_cnxns", server.Options.MaxConnectionsPerAddress),
        ("min_session_timeout", (long)server.Options.EffectiveMinSessionTimeout.TotalMilliseconds),
        ("max_session_timeout", (long)server.Options.EffectiveMaxSessionTimeout.TotalMilliseconds),
        ("server_id", server.Options.Ensemble.Own?.Id ?? 0),
        ("client_port_listen_backlog", server.Options.ListenBacklog ?? -1),
    ];

    private static Fields Digest(DigestEntry entry) =>
        [("zxid", entry.Zxid), ("digest", entry.Digest), ("digest_version", TreeDigest.Version)];

    /// <summary>
    /// The keys of the <c>zoo.cfg</c> with their effective values. Comments and the values of unknown keys are omitted, because they could
    /// contain secrets.
    /// </summary>
    private static string? InitialConfiguration(CoordinationServerOptions options) => options.Admin.ConfigurationText is not { } text
        ? null
        : string.Concat(JavaProperties.Parse(text).Select(entry => QuorumConfiguration.IsKey(entry.Key) ? $"{entry.Key}={entry.Value}\n"
            : ServerSettings.Find(entry.Key) is { } setting ? $"{entry.Key}={setting.Show(options)}\n"
            : Invariant($"# line {entry.Line}: a key without effect\n")));

    /// <summary>Lists the environment, and each setting as <c>zookeeper.KEY</c>. <see cref="ServerSetting.Show"/> masks secrets.</summary>
    private static Fields SystemProperties(CommandCall call) => EnviCommand.Properties()
        .Concat(ServerSettings.Supported.Select(setting => (Name: $"zookeeper.{setting.Key}", Value: (object?)setting.Show(call.Server.Options))))
        .OrderBy(static property => property.Name, StringComparer.Ordinal);

    private static Fields LastSnapshot(CommandCall call)
    {
        (long zxid, long seconds) = (-1, -1);
        foreach (FileInfo file in new DirectoryInfo(call.Server.SnapshotDirectory) is { Exists: true } directory ? directory.GetFiles() : [])
        {
            if (DataFileName.TryParseSnapshot(file.Name, out Zxid last, out _) && last.Value > zxid)
                (zxid, seconds) = (last.Value, new DateTimeOffset(file.LastWriteTimeUtc).ToUnixTimeSeconds());
        }

        return [("zxid", $"{zxid:x}"), ("timestamp", seconds)];
    }

    private static Fields ServerStats(CommandCall call)
    {
        ServerStatus status = call.Status;
        yield return ("version", ServerVersion.Full);
        yield return ("read_only", status.IsReadOnly);
        yield return ("server_stats", Nested(
            ("packets_sent", status["packets_sent"]),
            ("packets_received", status["packets_received"]),
            ("fsync_threshold_exceed_count", status["fsync_threshold_exceed_count"]),
            ("client_response_stats", Sizes("client_response")),
            ("provider_null", false),
            ("server_state", status.Mode),
            ("outstanding_requests", status["outstanding_requests"]),
            ("min_latency", status["min_latency"]),
            ("avg_latency", status.Find<NumberMetric>("avg_latency").Single().Value),
            ("max_latency", status["max_latency"]),
            ("data_dir_size", call.Disk!.DataBytes),
            ("log_dir_size", call.Disk.LogBytes),
            ("last_processed_zxid", status.LastZxid),
            ("num_alive_client_connections", status["num_alive_connections"]),
            ("uptime", status["uptime"]),
            ("auth_failed_count", status["auth_failed_count"])));
        yield return ("client_response", Sizes("client_response"));
        if (status["last_proposal_size"] is not null)
            yield return ("proposal_stats", Sizes("proposal"));
        yield return ("node_count", status["znode_count"]);

        Fields Sizes(string of) =>
            [("last_buffer_size", status[$"last_{of}_size"]), ("min_buffer_size", status[$"min_{of}_size"]),
                ("max_buffer_size", status[$"max_{of}_size"])];
    }

    private static Fields SetTraceMask(CommandCall call)
    {
        string? text = call.Query["traceMask"];
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long mask))
            return [("error", $"setTraceMask requires long traceMask argument{(text is null ? "" : $", got {text}")}")];

        call.Server.TraceMask.Value = mask;
        return [("tracemask", mask)];
    }

    private static Fields ResetServer(CommandCall call)
    {
        call.Server.ResetStatistics();
        return [];
    }

    private static Fields ResetConnections(CommandCall call)
    {
        ConnectionCommands.Reset(call.Traffic!);
        return [];
    }
}
