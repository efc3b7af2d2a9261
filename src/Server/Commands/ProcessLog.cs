using Microsoft.Extensions.Logging;

namespace Coordination.Server.Commands;

/// <summary>Messages about signals and the service manager: events 120 to 129.</summary>
internal static partial class ProcessLog
{
    [LoggerMessage(120, LogLevel.Information, "Ignored SIGHUP. The server keeps running. To apply new settings, restart it")]
    public static partial void LogHangUpIgnored(ILogger logger);

    [LoggerMessage(121, LogLevel.Information, "Stopping on SIGHUP, because the server was started from a terminal")]
    public static partial void LogHangUpStops(ILogger logger);

    [LoggerMessage(122, LogLevel.Warning,
        "Cannot tell systemd that the server has started: {Reason}. The server keeps running. Check NOTIFY_SOCKET, which is '{Socket}'")]
    public static partial void LogNotifyFailed(ILogger logger, string reason, string socket);
}
