using Microsoft.Extensions.Logging;

namespace Coordination.Server.Hosting;

/// <summary>Messages about a server that an application hosts: events 130 to 139.</summary>
internal static partial class HostingLog
{
    [LoggerMessage(130, LogLevel.Warning,
        "This application's own server failed to start. Its clients can use other servers, but the host cannot start. {Cause}")]
    public static partial void LogEarlyStartFailed(ILogger logger, string cause);
}
