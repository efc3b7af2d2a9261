using System.Globalization;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;

namespace Coordination.Server.Admin;

/// <summary>The commands <c>cons</c> and <c>crst</c>, and the list of connections in <c>stat</c>.</summary>
internal static class ConnectionCommands
{
    /// <summary>Writes one line per connection, then an empty line.</summary>
    /// <param name="requester">The connection that sent the command.</param>
    /// <param name="brief">Whether to omit the details of the session.</param>
    public static IEnumerable<string> Write(ConnectedClient requester, ClientTraffic traffic, bool brief)
    {
        ConnectedClient[] clients = traffic.Share("connections", () => traffic.Clients.ToArray());
        return clients.Where(static client => !client.IsClosed).Select(client => Describe(client, requester, brief)).Append("\n");
    }

    public static void Reset(ClientTraffic traffic)
    {
        foreach (ConnectedClient client in traffic.Clients)
            client.Link.Statistics.Reset();
    }

    /// <summary>The Java selector interest bits that Apache prints: 1 for reading, or 5 if a write is also pending.</summary>
    public static int InterestOf(ConnectedClient client) => client.Connection.IsSending ? 5 : 1;

    /// <summary>Formats an address as Java does. .NET would shorten an IPv6 address.</summary>
    public static string TextOf(IPEndPoint address)
    {
        string host = AddressRange.TextOf(address.Address);
        return host.Contains(':', StringComparison.Ordinal) ? Invariant($"/[{host}]:{address.Port}") : Invariant($"/{host}:{address.Port}");
    }

    private static string Describe(ConnectedClient client, ConnectedClient requester, bool brief)
    {
        ClientLink link = client.Link;
        int interest = ReferenceEquals(client, requester) ? 0 : InterestOf(client);
        string session = !brief && client.HasSession ? DescribeSession(link) : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $" {TextOf(client.Connection.RemoteAddress)}[{interest}]"
            + $"(queued={link.Outstanding},recved={link.Statistics.PacketsReceived},sent={link.Statistics.PacketsSent}{session})\n");
    }

    private static string DescribeSession(ClientLink link)
    {
        LinkStatistics statistics = link.Statistics;
        string lastXid = statistics.LastXid >= 0 ? $",lcxid=0x{statistics.LastXid:x}" : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $",sid=0x{link.SessionId:x},lop={Abbreviate(statistics.LastOperation)},est={statistics.EstablishedAt},to={link.SessionTimeoutMilliseconds}"
            + $"{lastXid},lzxid=0x{statistics.LastZxid:x},lresp={statistics.LastReplyAt},llat={statistics.LastLatency}"
            + $",minlat={statistics.Latency.Min},avglat={(long)statistics.Latency.Average},maxlat={statistics.Latency.Max}");
    }

    public static string Abbreviate(OpCode? operation) => operation switch
    {
        null => "NA",
        OpCode.Ping => "PING",
        OpCode.CreateSession => "SESS",
        OpCode.Multi => "MULT",
        OpCode.MultiRead => "MLTR",
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => "CREA",
        OpCode.Delete => "DELE",
        OpCode.SetData => "SETD",
        OpCode.Reconfig => "RECO",
        OpCode.SetAcl => "SETA",
        OpCode.CloseSession => "CLOS",
        OpCode.Sync => "SYNC",
        OpCode.Check => "CHEC",
        OpCode.Exists => "EXIS",
        OpCode.GetData => "GETD",
        OpCode.SetWatches => "SETW",
        OpCode.SetWatches2 => "STW2",
        OpCode.AddWatch => "ADDW",
        OpCode.GetAcl => "GETA",
        OpCode.GetChildren or OpCode.GetChildren2 => "GETC",
        OpCode.GetAllChildrenNumber => "GETACN",
        OpCode.CheckWatches => "CHKW",
        OpCode.RemoveWatches => "REMW",
        OpCode.WhoAmI => "HOMI",
        OpCode.GetEphemerals => "GETE",
        _ => "NA",
    };
}
