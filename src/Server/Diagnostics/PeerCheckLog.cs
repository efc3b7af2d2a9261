using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Messages of the peer check: events 900 to 909.</summary>
internal static partial class PeerCheckLog
{
    [LoggerMessage(900, LogLevel.Warning, "Cannot rely on server {Sid} in the next election. {Cause}")]
    public static partial void LogFailed(ILogger logger, long sid, string cause);

    [LoggerMessage(901, LogLevel.Information, "Server {Sid} is reachable again")]
    public static partial void LogRecovered(ILogger logger, long sid);

    [LoggerMessage(902, LogLevel.Information, "Server {Sid} has become unreachable. {Cause}")]
    public static partial void LogLost(ILogger logger, long sid, string cause);

    [LoggerMessage(903, LogLevel.Warning, "A setting differs between members. {Difference}")]
    public static partial void LogDiffers(ILogger logger, string difference);

    [LoggerMessage(904, LogLevel.Information, "Server {Sid} now has the same {Setting} as this server")]
    public static partial void LogAgrees(ILogger logger, long sid, string setting);

    [LoggerMessage(905, LogLevel.Warning, "Found a duplicate server id. {Evidence}")]
    public static partial void LogDuplicateId(ILogger logger, string evidence);

    [LoggerMessage(906, LogLevel.Warning, "Other members cannot connect to this server. {Cause}")]
    public static partial void LogLoopback(ILogger logger, string cause);

    [LoggerMessage(907, LogLevel.Warning,
        "Ignored the server at {Address}: its data or its member list belongs to another ensemble, and neither DNS nor a certificate "
        + "identifies it as server {Sid}. This is harmless if a stopped member's address was reused. Otherwise check DNS and the member lists")]
    public static partial void LogForeignIgnored(ILogger logger, IPAddress address, long sid);
}
