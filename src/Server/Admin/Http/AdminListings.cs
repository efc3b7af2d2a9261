using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Sessions;
using Fields = System.Collections.Generic.IEnumerable<(string Name, object? Value)>;

namespace Coordination.Server.Admin;

/// <summary>
/// The AdminServer's lists of connections, sessions and watches. A reply is written in slices, and these collections can change between
/// slices. Each command therefore first copies references to the items, and reads an item's details only when it writes that item.
/// </summary>
internal static class AdminListings
{
    public static Fields Connections(CommandCall call, bool brief)
    {
        ConnectedClient[] clients = [.. call.Traffic!.Clients];
        return [("connections", Where(secure: false)), ("secure_connections", Where(secure: true))];

        IEnumerable<Fields> Where(bool secure) =>
            clients.Where(client => !client.IsClosed && client.Connection.IsSecure == secure).Select(client => Connection(client, brief));
    }

    /// <summary>Lists the sessions by expiry time, which only a standalone server or a leader knows.</summary>
    public static Fields Sessions(CommandCall call)
    {
        CommandContext server = call.Server;
        Session[] expiring = server.Ensemble is null or { Status.State: PeerState.Leading }
            ? [.. server.State.Sessions.Ordered(), .. server.LocalSessions ?? []]
            : [];
        ILookup<long, long> byDeadline = expiring.ToLookup(static session => session.Bucket?.Deadline ?? 0, static session => session.Id);
        return
        [
            ("expiry_time_to_session_ids", byDeadline.OrderBy(static set => set.Key).Select(static set => Entry(set.Key, set))),
            ("session_id_to_ephemeral_paths",
                server.State.Tree.Indexes.SessionsWithEphemerals().Select(owner => Entry(owner, SessionDumpCommand.EphemeralsOf(server, owner)))),
        ];
    }

    public static Fields WatchSummary(CommandCall call) =>
    [
        ("num_connections", call.Server.WatchingConnections),
        ("num_paths", call.Server.Watches.DataPathCount),
        ("num_total_watches", call.Server.Watches.DataCount),
    ];

    public static Fields WatchesBySession(CommandCall call) =>
        [("session_id_to_watched_paths", WatchCommands.PathsBySession(call.Server).Select(static pair => Entry(pair.Session, pair.Paths)))];

    public static Fields WatchesByPath(CommandCall call) =>
        [("path_to_session_ids", WatchCommands.SessionsByPath(call.Server).Select(static pair => (pair.Path, (object?)pair.Sessions)))];

    private static (string Name, object? Value) Entry(long key, object values) => (Invariant($"{key}"), values);

    private static Fields Connection(ConnectedClient client, bool brief)
    {
        (ClientLink link, LinkStatistics counts) = (client.Link, client.Link.Statistics);
        Fields fields =
        [
            ("remote_socket_address", ConnectionCommands.TextOf(client.Connection.RemoteAddress)[1..]),
            ("interest_ops", ConnectionCommands.InterestOf(client)),
            ("outstanding_requests", link.Outstanding),
            ("packets_received", counts.PacketsReceived),
            ("packets_sent", counts.PacketsSent),
        ];
        return brief ? fields :
        [
            .. fields,
            ("session_id", link.SessionId),
            ("last_operation", ConnectionCommands.Abbreviate(counts.LastOperation)),
            ("established", counts.EstablishedAt),
            ("session_timeout", link.SessionTimeoutMilliseconds),
            ("last_cxid", counts.LastXid),
            ("last_zxid", counts.LastZxid),
            ("last_response_time", counts.LastReplyAt),
            ("last_latency", counts.LastLatency),
            ("min_latency", counts.Latency.Min),
            ("avg_latency", (long)counts.Latency.Average),
            ("max_latency", counts.Latency.Max),
        ];
    }
}
