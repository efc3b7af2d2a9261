using System.Globalization;
using System.Net.Sockets;
using Coordination.Server.Diagnostics;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Storage;

namespace Coordination.Server.Admin;

/// <summary>
/// The four-letter commands that a connection can send instead of a handshake. Replies have exactly Apache's text, because scripts match
/// it. The event loop sends a reply in slices, so a long reply does not delay clients.
/// </summary>
internal sealed class FourLetterCommands(IReadOnlySet<string> allowed, CommandContext context) : IFourLetterCommands
{
    /// <summary>The bytes that <c>telnet</c> sends on an interrupt. The server closes the connection without a reply.</summary>
    private const int TelnetInterrupt = unchecked((int)0xfff4fffd);

    /// <summary>The only command that takes an argument: an eight-byte trace mask.</summary>
    private const string SetTraceMask = "stmk";

    private static readonly Dictionary<int, string> Known = new[]
    {
        "conf", "cons", "crst", "diag", "dirs", "dump", "envi", "gtmk", "hash", "isro", "mntr", RequestLeadership, "ruok", "srst", "srvr",
        "stat", SetTraceMask, "wchc", "wchp", "wchs", YieldLeadership,
    }.ToDictionary(Encode);

    /// <summary>ClickHouse Keeper's command that makes a follower ask for leadership.</summary>
    private const string RequestLeadership = "rqld";

    /// <summary>ClickHouse Keeper's command that makes a leader transfer leadership.</summary>
    private const string YieldLeadership = "ydld";

    private const string ReadOnlyLine = "READ-ONLY mode; serving only read-only clients\n";

    /// <summary>The commands that a member also answers while it has no leader.</summary>
    private static readonly HashSet<string> WithoutQuorum = ["diag", "envi", "gtmk", "ruok", SetTraceMask];

    /// <inheritdoc/>
    public bool IsCommand(int word) => word == TelnetInterrupt || Known.ContainsKey(word);

    public static IEnumerable<string> Unknown(IEnumerable<string> words) =>
        words.Where(static word => word != "*" && !(word.Length == 4 && Known.ContainsKey(Encode(word)) && Known[Encode(word)] == word))
            .Order(StringComparer.Ordinal);

    /// <inheritdoc/>
    public int LengthOf(int word) => Known.TryGetValue(word, out string? name) && name == SetTraceMask && IsAllowed(name) ? 12 : 4;

    /// <inheritdoc/>
    public bool NeedsStatistics(int word) => Known.TryGetValue(word, out string? name) && name is "conf" or "dirs" or "mntr" && IsAllowed(name);

    /// <inheritdoc/>
    public object CollectStatistics() => SystemStatistics.Gather(context);

    /// <summary>
    /// Whether an error comes from the disk or the system. Such an error is sent as the reply and does not stop the server.
    /// </summary>
    public static bool IsSystemError(Exception error) =>
        error is StorageException or IOException or UnauthorizedAccessException or SocketException;

    /// <inheritdoc/>
    public IEnumerable<string> Response(int word, long argument, ConnectedClient client, ClientTraffic traffic, object? statistics)
    {
        var outside = (SystemStatistics?)statistics;
        if (!Known.TryGetValue(word, out string? name))
            return [];

        client.Link.Statistics.PacketsReceived++;
        if (!IsAllowed(name))
            return [$"{name} is not executed because it is not in the whitelist.\n"];

        // Read-only clients send isro to find a server that accepts their session.
        if (name == "isro" && !context.ServesClients)
            return ["null"];

        if (!context.IsServing && !WithoutQuorum.Contains(name))
            return ["This ZooKeeper instance is not currently serving requests\n"];

        if (outside?.Error is { } reason)
            return [reason + "\n"];

        try
        {
            return Response(name, argument, client, traffic, outside);
        }
        catch (Exception e) when (IsSystemError(e))
        {
            return [e.Message + "\n"];
        }
    }

    private static int Encode(string word) => (word[0] << 24) | (word[1] << 16) | (word[2] << 8) | word[3];

    /// <summary>
    /// Checks the allow list. <c>*</c> does not cover the commands that change the leader, because operators often set <c>*</c> just for
    /// monitoring.
    /// </summary>
    private bool IsAllowed(string name) => name is RequestLeadership or YieldLeadership
        ? allowed.Contains(name)
        : name == "srvr" || allowed.Contains(name) || allowed.Contains("*") || (name == "isro" && context.Options.Ensemble.ReadOnlyMode)
            || (name == "diag" && allowed.Contains("mntr"));

    private IEnumerable<string> Response(
        string name, long argument, ConnectedClient client, ClientTraffic traffic, SystemStatistics? outside) => name switch
        {
            "conf" => [ConfCommand.Write(context, outside!)],
            "cons" => ConnectionCommands.Write(client, traffic, brief: false),
            "crst" => [ResetConnections(traffic)],
            "diag" => Diagnose(client, traffic),
            "dirs" => [Invariant($"datadir_size: {outside!.DataBytes}\nlogdir_size: {outside.LogBytes}\n")],
            "dump" => traffic.Share("dump", () => SessionDumpCommand.Write(context, traffic)),
            "envi" => [EnviCommand.Write()],
            "gtmk" => [context.TraceMask.Value.ToString(CultureInfo.InvariantCulture)],
            "hash" => context.Digests.Newest().Select(static entry => string.Create(CultureInfo.InvariantCulture, $"{entry.Zxid:x}: {entry.Digest}\n")),
            "isro" => [context.IsReadOnly ? "ro" : "rw"],
            "mntr" => [MntrCommand.Write(StatusCollector.Collect(context, traffic), outside!)],
            RequestLeadership => [EnsembleCommands.RequestLeadership(context)],
            "ruok" => ["imok"],
            "srst" => [ResetServer()],
            "srvr" => [VersionLine, ServerLines(traffic)],
            "stat" => ConnectionCommands.Write(client, traffic, brief: true).Prepend("Clients:\n").Prepend(VersionLine)
                .Append(ServerLines(traffic)),
            SetTraceMask => [SetMask(argument)],
            "wchc" => WatchCommands.ByConnection(context),
            "wchp" => WatchCommands.ByPath(context),
            "wchs" => [Invariant($"{context.WatchingConnections} connections watching {context.Watches.DataPathCount} paths\n")
                + Invariant($"Total watches:{context.Watches.DataCount}\n")],
            YieldLeadership => [EnsembleCommands.YieldLeadership(context)],
            _ => throw new InvalidOperationException($"The four-letter command {name} has no handler."),
        };

    private string VersionLine => $"Zookeeper version: {ServerVersion.Full}\n{(context.IsReadOnly ? ReadOnlyLine : "")}";

    private IEnumerable<string> Diagnose(ConnectedClient client, ClientTraffic traffic)
    {
        ServerStatus status = StatusCollector.Collect(context, traffic);
        return ClientReport.Write(context, status, traffic, client.Connection).Prepend(DiagCommand.Write(context, status, traffic.Memory));
    }

    private string SetMask(long mask)
    {
        context.TraceMask.Value = mask;
        return mask.ToString(CultureInfo.InvariantCulture);
    }

    private string ResetServer()
    {
        context.ResetStatistics();
        return "Server stats reset.\n";
    }

    private static string ResetConnections(ClientTraffic traffic)
    {
        ConnectionCommands.Reset(traffic);
        return "Connection stats reset.\n";
    }

    private string ServerLines(ClientTraffic traffic)
    {
        // Add a line that Apache lacks: how long new sessions are still rejected after a restore. 'coordination status' needs it, and srvr
        // is the only command that is always allowed.
        string hold = context.HoldRemaining is { } rest
            ? string.Create(CultureInfo.InvariantCulture, $"Restore hold remaining ms: {(long)rest.TotalMilliseconds}\n")
            : "";
        ReplicaStatistics now = context.Statistics;
        return string.Create(CultureInfo.InvariantCulture, $"""
            Latency min/avg/max: {now.Latency.Min}/{now.Latency.Average:0.0###}/{now.Latency.Max}
            Received: {now.PacketsReceived}
            Sent: {now.PacketsSent}
            Connections: {traffic.Clients.Count}
            Outstanding: {now.Outstanding}
            Zxid: 0x{context.LastZxid:x}
            Mode: {context.Mode}
            Node count: {now.NodeCount}
            {EnsembleCommands.ProposalLine(context)}{hold}
            """);
    }
}
