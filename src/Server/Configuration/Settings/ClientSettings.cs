using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Configuration;

internal static class ClientSettings
{
    public static SettingGroup Listening { get; } = new("Listening",
    [
        Setting.Number("clientPort", "", (0, 65535), o => o.Port, (o, v) => o.UsePlainPort((int)v), "The TCP port for clients. 0 picks a free port.")
            with { Default = "2181, or none beside a TLS port; embedded: a free port" },
        new()
        {
            Key = "clientPortAddress",
            Range = "an IP address or a host name",
            Description = "The address to listen on.",
            Default = "all interfaces; without a file or embedded: 127.0.0.1",
            Accepts = static text => Resolve(text) is not null,
            Apply = static (options, text) => (options.ListenAddress, options.ListenHost) = (Resolve(text)!, HostName(text)),
            Show = static options => options.ListenAddress.ToString(),
        },
        Setting.Number("clientPortListenBacklog", "connections", (-1, int.MaxValue), o => o.ListenBacklog ?? -1,
            (o, v) => o.ListenBacklog = v < 0 ? null : (int)v,
            "The maximum number of connections waiting to be accepted. -1 means 4096, or the system's limit if that is lower."),
    ]);

    public static SettingGroup Sessions { get; } = new("Sessions",
    [
        Setting.Milliseconds("tickTime", (1, 3_600_000), o => o.TickTime, (o, v) => o.TickTime = v,
            "The length of a tick. Sessions expire at tick boundaries."),
        Setting.Number("minSessionTimeout", "ms", (-1, int.MaxValue), o => Milliseconds(o.MinSessionTimeout),
            (o, v) => o.MinSessionTimeout = Optional(v), "The shortest session timeout that the server grants. -1 means 2 ticks.")
            with { Default = "-1" },
        Setting.Number("maxSessionTimeout", "ms", (-1, int.MaxValue), o => Milliseconds(o.MaxSessionTimeout),
            (o, v) => o.MaxSessionTimeout = Optional(v), "The longest session timeout that the server grants. -1 means 20 ticks.")
            with { Default = "-1; embedded: 60000" },
        Setting.Milliseconds("nio.sessionlessCnxnTimeout", (1, int.MaxValue), o => o.SessionlessTimeout, (o, v) => o.SessionlessTimeout = v,
            "How long a connection can stay open without a session."),
    ]);

    public static SettingGroup Limits { get; } = new("Limits",
    [
        Setting.Number("maxClientCnxns", "connections", (0, int.MaxValue), o => o.MaxConnectionsPerAddress, (o, v) => o.MaxConnectionsPerAddress = (int)v,
            "The maximum number of connections per client address and certificate subject. 0 means no limit."),
        Setting.Number("maxCnxns", "connections", (0, int.MaxValue), o => o.MaxConnections, (o, v) => o.MaxConnections = (int)v,
            "The maximum total number of connections. With 0, only the open file limit applies."),
        Setting.Number("jute.maxbuffer", "bytes", (1024, 1 << 30), o => o.MaxRequestSize, (o, v) => o.MaxRequestSize = (int)v,
            "The maximum size of a request. A larger request closes the connection. In `zoo.cfg`, a value above the default applies "
            + "only while no member may be an Apache server."),
        Setting.Number("globalOutstandingLimit", "requests", (1, int.MaxValue), o => o.MaxOutstandingRequests, (o, v) => o.MaxOutstandingRequests = (int)v,
            "The number of requests in progress at which the server stops reading new ones."),
        Setting.Number("coordination.maxUnreadBytes", "bytes", (1024, int.MaxValue), o => o.MaxUnreadBytes, (o, v) => o.MaxUnreadBytes = (int)v,
            "How much a client can leave unread, in addition to one response of any size. At a quarter of this value, the server stops "
            + "reading the client's requests."),
        Setting.Milliseconds("coordination.maxUnreadTime", (1, int.MaxValue), o => o.MaxUnreadTime, (o, v) => o.MaxUnreadTime = v,
            "How long a client can take to read a quarter of `coordination.maxUnreadBytes` before it is disconnected."),
        Setting.Number("coordination.maxTotalUnreadBytes", "bytes", (0, long.MaxValue), o => o.MaxTotalUnreadBytes, (o, v) => o.MaxTotalUnreadBytes = v,
            "How much all clients together can leave unread. Above this, the clients with the most unread data are disconnected. 0 "
            + "means no limit."),
        Setting.Number("coordination.maxEphemeralBytesPerSession", "bytes", (-1, 1 << 30), o => o.MaxEphemeralBytes ?? -1,
            (o, v) => o.MaxEphemeralBytes = v < 0 ? null : v,
            "The maximum total length of the paths of one session's ephemeral znodes; at least 1024. A create that exceeds it fails "
            + "with error -8. -1 means `jute.maxbuffer`.")
            with { Aliases = ["ephemeralNodes.total.byte.limit"] },
        Setting.Number("coordination.maxWatchesPerSession", "watches", (0, int.MaxValue), o => o.MaxWatchesPerSession,
            (o, v) => o.MaxWatchesPerSession = (int)v,
            "The maximum number of watches per session, counted by path and kind. Every 256 bytes of a path count as one more watch. A "
            + "request that exceeds the limit fails with error -8. 0 means no limit."),
        Setting.Number("coordination.maxWatches", "watches", (0, int.MaxValue), o => o.MaxWatches, (o, v) => o.MaxWatches = (int)v,
            "The maximum number of watches across all sessions. 0 means no limit."),
    ]);

    private static TimeSpan? Optional(long milliseconds) => milliseconds < 0 ? null : TimeSpan.FromMilliseconds(milliseconds);

    private static long Milliseconds(TimeSpan? value) => value is { } known ? (long)known.TotalMilliseconds : -1;

    /// <summary>Returns the text if it is a host name, or null if it is an IP address.</summary>
    public static string? HostName(string text) => IPAddress.TryParse(text, out _) ? null : text;

    public static IPAddress? Resolve(string text) => Preferred(ResolveAll(text));

    /// <summary>Returns no address if the name does not resolve.</summary>
    public static IPAddress[] ResolveAll(string text)
    {
        if (IPAddress.TryParse(text, out IPAddress? address))
            return [address];

        try
        {
            return Dns.GetHostAddresses(text);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return [];
        }
    }

    /// <summary>Prefers IPv4, as Java does, so that IPv4-only clients can connect if a name has both IPv4 and IPv6 addresses.</summary>
    public static IPAddress? Preferred(IPAddress[] addresses) =>
        addresses.MinBy(static address => address.AddressFamily != AddressFamily.InterNetwork);
}
