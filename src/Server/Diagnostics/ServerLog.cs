using System.Net;
using Coordination.Server.Configuration;
using Coordination.Server.Replication;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>
/// The server's log messages. Event ids: 1xx lifecycle, 2xx connections, 3xx sessions, 4xx disk, 5xx configuration, 6xx the tree. A message
/// that a client can cause goes through <see cref="LogThrottle"/>, so that no client can flood the log.
/// </summary>
internal sealed partial class ServerLog(ILogger logger, MonotonicClock clock)
{
    /// <summary>The number of slow-fsync warnings logged per interval. Further ones are only counted.</summary>
    private const int SlowSyncsPerInterval = 3;

    /// <summary>
    /// How many warnings of one kind about the tree, such as an exceeded quota, are logged per throttle interval. Several are allowed,
    /// because repeated warnings about the same parent znode or quota are already suppressed at their source.
    /// </summary>
    private const int TreeWarningsPerInterval = 10;

    private readonly LogThrottle _throttle = new(
        clock.Provider, (kind, leftOut) => LogLeftOut(logger, kind, leftOut, LogThrottle.Interval));

    /// <summary>Prepares the rate limiter. Call it at startup, while memory and file descriptors are still available.</summary>
    public void Prepare() => _throttle.Prepare();

    [LoggerMessage(100, LogLevel.Information, "Serving {Endpoint}, data in '{DataDirectory}', last transaction {Zxid}")]
    private static partial void LogStarted(ILogger logger, IPEndPoint endpoint, string dataDirectory, string zxid);

    [LoggerMessage(101, LogLevel.Information, "Stopped within {Milliseconds} ms")]
    private static partial void LogStopped(ILogger logger, long milliseconds);

    [LoggerMessage(103, LogLevel.Information, "Stopped before serving any clients")]
    private static partial void LogStoppedEarly(ILogger logger);

    [LoggerMessage(102, LogLevel.Critical,
        "The server has failed. It acknowledges no more requests and has closed all connections. Fix the cause in the exception, then "
        + "restart it")]
    private static partial void LogFaulted(ILogger logger, Exception exception);

    [LoggerMessage(200, LogLevel.Warning,
        "Disconnected {Remote}: its request length of {Length} bytes is outside the range 0 to {Limit} (jute.maxbuffer)")]
    private static partial void LogFrameRefused(ILogger logger, IPEndPoint remote, int length, int limit);

    [LoggerMessage(201, LogLevel.Information, "Disconnected {Remote}: it did not open a session within {Timeout}")]
    private static partial void LogSessionless(ILogger logger, IPEndPoint remote, TimeSpan timeout);

    [LoggerMessage(202, LogLevel.Warning,
        "Disconnected {Remote}: it left {Backlog} bytes of watch events unread (limit {Limit}; see coordination.maxUnreadBytes)")]
    private static partial void LogSlowReader(ILogger logger, IPEndPoint remote, long backlog, int limit);

    [LoggerMessage(203, LogLevel.Warning, "Rejected {Remote}: connection limit reached: {Limit}. {Advice}")]
    private static partial void LogConnectionRefused(ILogger logger, IPEndPoint remote, ConnectionLimit limit, string advice);

    [LoggerMessage(204, LogLevel.Error,
        "Out of file descriptors. New connections are not accepted until one is free. Raise the open file limit (ulimit -n)")]
    private static partial void LogOutOfDescriptors(ILogger logger);

    [LoggerMessage(210, LogLevel.Warning, "{Kind} on connection or session 0x{Id:x}: {Detail}")]
    private static partial void LogStrange(ILogger logger, TraceKind kind, long id, string detail);

    [LoggerMessage(220, LogLevel.Warning, "{Kind}: suppressed {Count} more messages within {Interval}")]
    private static partial void LogLeftOut(ILogger logger, string kind, long count, TimeSpan interval);

    [LoggerMessage(300, LogLevel.Debug, "{Kind} 0x{Id:x} {Detail}")]
    private static partial void LogTrace(ILogger logger, TraceKind kind, long id, string detail);

    [LoggerMessage(301, LogLevel.Information, "Session 0x{Id:x} expired: {Detail}")]
    private static partial void LogExpired(ILogger logger, long id, string detail);

    [LoggerMessage(400, LogLevel.Warning,
        "An fsync of the transaction log took {Duration} for {Entries} transactions ({Bytes} bytes), and {Waiting} more bytes are "
        + "queued. Check the disk")]
    private static partial void LogSlowSync(ILogger logger, TimeSpan duration, int entries, long bytes, long waiting);

    [LoggerMessage(401, LogLevel.Information, "Wrote the snapshot of {Zxid}: {Bytes} bytes in {Duration}")]
    private static partial void LogSnapshot(ILogger logger, string zxid, long bytes, TimeSpan duration);

    [LoggerMessage(402, LogLevel.Warning, "forceSync=no: acknowledged writes can be lost if the machine fails")]
    private static partial void LogNoSync(ILogger logger);

    [LoggerMessage(403, LogLevel.Information, "Recovery: {Text}")]
    private static partial void LogRecovery(ILogger logger, string text);

    [LoggerMessage(404, LogLevel.Warning, "Cannot delete old snapshots or logs: {Reason}")]
    private static partial void LogNotPurged(ILogger logger, string reason);

    [LoggerMessage(405, LogLevel.Error,
        "Free disk space ({Free} bytes) is below the reserve of {Mark} bytes. Writes are rejected (error -119) or left to other "
        + "members. Free up disk space")]
    private static partial void LogReserveReached(ILogger logger, long free, long mark);

    [LoggerMessage(406, LogLevel.Warning, "Free disk space ({Free} bytes) is above the reserve of {Mark} bytes. Writes are accepted again")]
    private static partial void LogReserveLeft(ILogger logger, long free, long mark);

    [LoggerMessage(407, LogLevel.Warning, "Cannot determine the free disk space: {Reason}")]
    private static partial void LogSpaceUnknown(ILogger logger, string reason);

    [LoggerMessage(408, LogLevel.Warning,
        "Skipped a snapshot: its {Bytes} bytes would use too much of the disk reserve. Free up disk space")]
    private static partial void LogNoRoomForSnapshot(ILogger logger, long bytes);

    [LoggerMessage(409, LogLevel.Warning,
        "An fsync of the transaction log is still running after {Duration}. This server acknowledges no client writes until it "
        + "completes. Check the disk")]
    private static partial void LogEndlessSync(ILogger logger, TimeSpan duration);

    [LoggerMessage(410, LogLevel.Error,
        "The file system can hold only {Files} more files. Writes are rejected (error -119) or left to other members. Free up inodes")]
    private static partial void LogFewFilesLeft(ILogger logger, long files);

    [LoggerMessage(411, LogLevel.Warning, "Abandoned a snapshot; the server tries again when the next one is due: {Reason}")]
    private static partial void LogSnapshotGivenUp(ILogger logger, string reason);

    [LoggerMessage(600, LogLevel.Warning, "{Kind}: {Detail}")]
    private static partial void LogTreeWarning(ILogger logger, TraceKind kind, string detail);

    [LoggerMessage(500, LogLevel.Warning, "{Text}")]
    private static partial void LogConfiguration(ILogger logger, string text);

    /// <summary>Logs the counts of suppressed messages now, so that nothing is logged after the server has stopped.</summary>
    public void Flush() => _throttle.Flush();

    public void Started(IPEndPoint endpoint, string dataDirectory, string zxid) => LogStarted(logger, endpoint, dataDirectory, zxid);

    /// <param name="took">The time from the stop request until everything was answered, saved and closed.</param>
    public void Stopped(TimeSpan took)
    {
        Flush();
        LogStopped(logger, (long)took.TotalMilliseconds);
    }

    public void StoppedEarly() => LogStoppedEarly(logger);

    public void Faulted(Exception exception) => LogFaulted(logger, exception);

    public void FrameRefused(IPEndPoint remote, int length, int limit)
    {
        if (_throttle.ShouldLog(nameof(FrameRefused)))
            LogFrameRefused(logger, remote, length, limit);
    }

    public void Sessionless(IPEndPoint remote, TimeSpan timeout)
    {
        if (_throttle.ShouldLog(nameof(Sessionless)))
            LogSessionless(logger, remote, timeout);
    }

    public void SlowReader(IPEndPoint remote, long backlog, int limit)
    {
        if (_throttle.ShouldLog(nameof(SlowReader)))
            LogSlowReader(logger, remote, backlog, limit);
    }

    public void ConnectionRefused(IPEndPoint remote, ConnectionLimit limit)
    {
        string advice = limit == ConnectionLimit.PerAddress
            ? "Clients at this address share the limit, unless their certificates have different subjects. Use one client per application, or raise maxClientCnxns"
            : "Find the clients that leak connections, or raise maxCnxns and the open file limit";
        if (_throttle.ShouldLog(nameof(ConnectionRefused)))
            LogConnectionRefused(logger, remote, limit, advice);
    }

    public void SlowSync(TimeSpan duration, int entries, long bytes, long waiting)
    {
        if (_throttle.ShouldLog(nameof(SlowSync), SlowSyncsPerInterval))
            LogSlowSync(logger, duration, entries, bytes, waiting);
    }

    public void SyncHanging(TimeSpan duration)
    {
        if (_throttle.ShouldLog(nameof(SyncHanging), SlowSyncsPerInterval))
            LogEndlessSync(logger, duration);
    }

    public void DiskReserve(bool isReached, long free, long mark)
    {
        if (isReached)
            LogReserveReached(logger, free, mark);
        else
            LogReserveLeft(logger, free, mark);
    }

    public void DiskSpaceUnknown(string reason)
    {
        if (_throttle.ShouldLog(nameof(DiskSpaceUnknown)))
            LogSpaceUnknown(logger, reason);
    }

    public void FewFilesLeft(long files) => LogFewFilesLeft(logger, files);

    public void NoSpaceForSnapshot(long bytes) => LogNoRoomForSnapshot(logger, bytes);

    public void SnapshotAbandoned(string reason)
    {
        if (_throttle.ShouldLog(nameof(SnapshotAbandoned)))
            LogSnapshotGivenUp(logger, reason);
    }

    public void OutOfDescriptors()
    {
        if (_throttle.ShouldLog(nameof(OutOfDescriptors)))
            LogOutOfDescriptors(logger);
    }

    public void SnapshotWritten(string zxid, long bytes, TimeSpan duration) => LogSnapshot(logger, zxid, bytes, duration);

    public void NotPurged(string reason)
    {
        if (_throttle.ShouldLog(nameof(NotPurged)))
            LogNotPurged(logger, reason);
    }

    public void NoSync() => LogNoSync(logger);

    public void Recovered(string text) => LogRecovery(logger, text);

    [LoggerMessage(763, LogLevel.Warning,
        "Sessions that opened before this start can be resumed with a guessable password, because '{DataDirectory}' has data but had no "
        + "file session-passwords. This is expected if the secret is new. Otherwise write 0 to that file and restart the server. See "
        + "docs/server/security.md")]
    private static partial void LogOlderSessionsExposed(ILogger logger, string dataDirectory);

    public void OlderSessionsExposed(string dataDirectory) => LogOlderSessionsExposed(logger, dataDirectory);

    public void Configuration(string text) => LogConfiguration(logger, text);

    /// <summary>The trace mask, which selects the categories of events that are logged at the Debug level.</summary>
    public TraceMask Mask { get; } = new();

    /// <summary>Logs the session, quota and other events that request processing reported in one event loop iteration.</summary>
    public void Trace(List<TraceEvent> events)
    {
        foreach (TraceEvent trace in events)
        {
            switch (trace.Kind)
            {
                case TraceKind.SessionExpired:
                    LogExpired(logger, trace.Id, LogText.OneLine(trace.Detail));
                    break;
                case TraceKind.QuotaExceeded or TraceKind.SequenceNearlyExhausted or TraceKind.SequenceExhausted or TraceKind.DigestMismatch:
                    if (_throttle.ShouldLog($"{trace.Kind}", TreeWarningsPerInterval))
                        LogTreeWarning(logger, trace.Kind, trace.Detail);
                    break;
                case TraceKind.ProtocolViolation or TraceKind.AuthenticationFailed:
                    if (_throttle.ShouldLog($"{trace.Kind}"))
                        LogStrange(logger, trace.Kind, trace.Id, trace.Detail);
                    break;
                case TraceKind.SessionOpened or TraceKind.SessionReattached or TraceKind.SessionClosed or TraceKind.SessionRefused:
                    if (Mask.Has(TraceMask.Session))
                        LogTrace(logger, trace.Kind, trace.Id, trace.Detail);
                    break;
                case TraceKind.IdentityRecovered:
                    IdentityLog.LogIdentityRecovered(logger, trace.Id);
                    break;
                case TraceKind.IdentityLost:
                    IdentityLog.LogIdentityLost(logger, trace.Id);
                    break;
                case TraceKind.RestoreHold:
                    Runtime.HoldBegan(TimeSpan.FromSeconds(trace.Id / 1000));
                    break;
                case TraceKind.ServiceChanged:
                    LogService(logger, trace.Detail);
                    break;
                default:
                    if (Mask.Has(TraceMask.Warning))
                        LogTrace(logger, trace.Kind, trace.Id, trace.Detail);
                    break;
            }
        }
    }
}
