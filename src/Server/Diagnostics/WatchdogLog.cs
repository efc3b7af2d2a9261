using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Messages about an event loop or a shutdown that hangs: events 110 to 119.</summary>
internal static partial class WatchdogLog
{
    [LoggerMessage(110, LogLevel.Error,
        "The server has handled no requests for {Seconds} s: {Cause}. See 'When the server hangs' in docs/server/running.md")]
    public static partial void LogStalled(ILogger logger, int seconds, string cause);

    [LoggerMessage(111, LogLevel.Information, "The event loop has resumed after {Seconds} s")]
    public static partial void LogResumed(ILogger logger, int seconds);

    [LoggerMessage(112, LogLevel.Critical, "Exiting after {Seconds} s without progress: {Cause}. Restart the server, and report this as a bug")]
    public static partial void LogHung(ILogger logger, int seconds, string cause);

    [LoggerMessage(113, LogLevel.Critical, "Exiting because the shutdown has not finished within {Seconds} s: {Cause}")]
    public static partial void LogStopAbandoned(ILogger logger, int seconds, string cause);
}
