using System.Globalization;
using System.Net;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Messages about slow requests, restores and retained history: events 830 to 849 and 930 to 959.</summary>
internal sealed partial class RuntimeLog(ILogger logger, LogThrottle throttle)
{
    private const int SlowRequestsPerInterval = 10;
    private const int MaxPathLength = 256;

    public void SlowRequests(List<SlowRequest> requests)
    {
        foreach (SlowRequest request in requests)
        {
            if (throttle.ShouldLog(nameof(SlowRequest), SlowRequestsPerInterval))
                LogSlowRequest(logger, request.Operation, Quote(request.Path), request.SessionId, request.Link.RemoteAddress, request.Milliseconds);
        }
    }

    public void Restored(Zxid snapshot, Zxid last, TimeSpan hold) => LogRestored(logger, snapshot, last, hold);

    public void HoldBegan(TimeSpan length) => LogHoldBegan(logger, length);

    public void SessionHeld(IPEndPoint remote, TimeSpan remaining)
    {
        if (throttle.ShouldLog(nameof(SessionHeld)))
            LogSessionHeld(logger, remote, TimeSpan.FromSeconds((long)remaining.TotalSeconds));
    }

    public void HistoryShortened(TimeSpan remaining)
    {
        if (throttle.ShouldLog(nameof(HistoryShortened)))
            LogHistoryShortened(logger, remaining);
    }

    /// <summary>Escapes and truncates a client's unvalidated path, so that it cannot forge a log line or flood the log.</summary>
    public static string Quote(string? path)
    {
        if (path is null)
            return "(no path)";

        StringBuilder text = new("\"");
        foreach (char c in path.AsSpan(0, Math.Min(path.Length, MaxPathLength)))
        {
            if (c is '"' or '\\')
                text.Append('\\').Append(c);
            else if (c is (>= ' ' and <= '~') || char.IsLetterOrDigit(c))
                text.Append(c);
            else
                text.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}");
        }

        return text.Append(path.Length > MaxPathLength ? "\"..." : "\"").ToString();
    }

    [LoggerMessage(830, LogLevel.Warning,
        "Slow request: {Operation} {Path} of session 0x{Session:x} from {Remote} took {Milliseconds} ms (coordination.slowRequestThreshold)")]
    private static partial void LogSlowRequest(ILogger logger, OpCode operation, string path, long session, IPEndPoint remote, long milliseconds);

    [LoggerMessage(831, LogLevel.Warning,
        "Restored a snapshot of transaction {Snapshot}. The history continues at {Zxid}, all earlier sessions have ended, and new "
        + "sessions are rejected for {Hold}")]
    private static partial void LogRestored(ILogger logger, Zxid snapshot, Zxid zxid, TimeSpan hold);

    [LoggerMessage(832, LogLevel.Information,
        "Rejected {Remote}: after a restore, no session is opened until the earlier ones have timed out (maxSessionTimeout). "
        + "That takes up to {Remaining} more. See docs/server/backup.md")]
    private static partial void LogSessionHeld(ILogger logger, IPEndPoint remote, TimeSpan remaining);

    [LoggerMessage(833, LogLevel.Warning,
        "After the restore, no session opens for up to {Remaining}, because clients of the old ensemble may still rely on their locks. If "
        + "all of them have stopped, run 'coordination end-hold'. See docs/server/backup.md")]
    private static partial void LogHoldBegan(ILogger logger, TimeSpan remaining);

    [LoggerMessage(930, LogLevel.Warning,
        "The disk is too small for coordination.retainHistoryInMinutes, so the oldest history was deleted. A restore can go back {Remaining}. "
        + "Enlarge the disk or lower the setting")]
    private static partial void LogHistoryShortened(ILogger logger, TimeSpan remaining);
}
