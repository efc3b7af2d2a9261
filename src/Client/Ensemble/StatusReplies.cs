using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Parses the replies to <c>srvr</c>, <c>mntr</c> and <c>conf</c>, and compares the servers' zxids.</summary>
internal static class StatusReplies
{
    /// <summary>Returns a copy of <paramref name="server"/> with the values from a <c>srvr</c> reply.</summary>
    public static EnsembleServer ParseStatus(EnsembleServer server, string reply)
    {
        if (reply.Contains("not currently serving requests", StringComparison.Ordinal))
            return server with { Role = ServerRole.NotServing, Problem = "The server is starting or has no leader." };

        Dictionary<string, string> lines = Pairs(reply, ':');
        ServerRole? role = lines.GetValueOrDefault("Mode") switch
        {
            "leader" => ServerRole.Leader,
            "follower" => ServerRole.Follower,
            "observer" => ServerRole.Observer,
            "standalone" => ServerRole.Standalone,
            "read-only" => ServerRole.ReadOnly,
            _ => null,
        };
        if (role is null)
            return server with { Problem = "The reply is not the status of a ZooKeeper server. Check that this is a client port." };

        string[] latency = lines.GetValueOrDefault("Latency min/avg/max", "").Split('/');
        return server with
        {
            Role = role.Value,
            Zxid = lines.GetValueOrDefault("Zxid") is ['0', 'x', .. var digits]
                && long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long zxid) ? new Zxid(zxid) : null,
            AverageLatency = latency.Length == 3 ? Milliseconds(latency[1]) : null,
            MaxLatency = latency.Length == 3 ? Milliseconds(latency[2]) : null,
            Connections = Number(lines.GetValueOrDefault("Connections")),
            OutstandingRequests = Number(lines.GetValueOrDefault("Outstanding")),
            PacketsReceived = Number(lines.GetValueOrDefault("Received")),
            ZnodeCount = Number(lines.GetValueOrDefault("Node count")),
            RestoreHold = Milliseconds(lines.GetValueOrDefault("Restore hold remaining ms", "")),
            Version = lines.GetValueOrDefault("Zookeeper version")?.Split(',')[0],
        };
    }

    /// <summary>
    /// Parses the keys and values in a reply to <c>mntr</c> or <c>diag</c>. The result is empty if the command is not allowed.
    /// </summary>
    public static Dictionary<string, string> ParseMetrics(string reply) => Pairs(reply, '\t');

    public static long? ParseId(string reply) => Number(Pairs(reply, '=').GetValueOrDefault("serverId"));

    /// <summary>Prefers the ID in a reply to <c>diag</c>, because a server at a member's address may have another ID.</summary>
    public static EnsembleServer WithReportedId(EnsembleServer server) =>
        server with { Id = Number(server.Diagnostics.GetValueOrDefault("id")) ?? server.Id };

    /// <summary>How many transactions a server is behind the leader, or null if they cannot be compared.</summary>
    public static long? Lag(EnsembleServer server, EnsembleServer? leader)
    {
        if (leader?.Zxid is not { } ahead || server.Zxid is not { } own || own.Epoch > ahead.Epoch)
            return null;
        if (server.Role is not (ServerRole.Follower or ServerRole.Observer) && !ReferenceEquals(server, leader))
            return null;

        // A serving follower or observer has all transactions of earlier epochs. If its zxid is still from an earlier epoch, it therefore
        // lacks only the transactions of the leader's epoch, and the leader's zxid counter is their number.
        return own.Epoch < ahead.Epoch ? ahead.Counter : Math.Max(0, ahead.Value - own.Value);
    }

    private static Dictionary<string, string> Pairs(string reply, char separator)
    {
        var pairs = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string line in reply.Split('\n'))
        {
            if (line.Split(separator, 2, StringSplitOptions.TrimEntries) is [var key, var value])
                pairs[key] = value;
        }

        return pairs;
    }

    private static long? Number(string? text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long n) ? n : null;

    // Apache ZooKeeper formats the average with the decimal separator of the JVM's locale.
    private static TimeSpan? Milliseconds(string text) =>
        double.TryParse(text.Replace(',', '.'), NumberStyles.Float, CultureInfo.InvariantCulture, out double value) && value is >= 0 and < 1e12
            ? TimeSpan.FromTicks((long)Math.Round(value * TimeSpan.TicksPerMillisecond))
            : null;
}
