using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <content>Messages about limits on connections and memory.</content>
internal sealed partial class ServerLog
{
    public RuntimeLog Runtime => field ??= new RuntimeLog(logger, _throttle);

    public MemoryLog Memory => field ??= new MemoryLog(logger, _throttle);

    [LoggerMessage(207, LogLevel.Warning,
        "Rejected {Remote}: sessions are being opened faster than the connection throttle allows (connectionMaxTokens)")]
    private static partial void LogSessionThrottled(ILogger logger, IPEndPoint remote);

    [LoggerMessage(208, LogLevel.Warning,
        "Disconnected {Remote}: its request of {Length} bytes would bring the large requests in flight above {Limit} bytes "
        + "(largeRequestMaxBytes)")]
    private static partial void LogLargeRequestRejected(ILogger logger, IPEndPoint remote, int length, long limit);

    [LoggerMessage(209, LogLevel.Error, "Cannot accept a connection: {Reason}")]
    private static partial void LogAcceptFailed(ILogger logger, string reason);

    [LoggerMessage(211, LogLevel.Warning,
        "Disconnected {Remote}: it left {Unread} bytes unread and read only {Taken} bytes within {Time} "
        + "(coordination.maxUnreadTime)")]
    private static partial void LogUnreadTooLong(ILogger logger, IPEndPoint remote, long unread, long taken, TimeSpan time);

    [LoggerMessage(212, LogLevel.Warning,
        "Disconnected {Remote}: it left {Unread} bytes unread, and the total for all clients exceeds {Limit} bytes "
        + "(coordination.maxTotalUnreadBytes, or the free part of the memory limit)")]
    private static partial void LogUnreadAltogether(ILogger logger, IPEndPoint remote, long unread, long limit);

    [LoggerMessage(213, LogLevel.Warning,
        "Rejected {Remote}: the remaining disk reserve is kept for existing sessions. Free up disk space")]
    private static partial void LogNoRoomForSession(ILogger logger, IPEndPoint remote);

    [LoggerMessage(420, LogLevel.Warning,
        "The tree uses {Bytes} of the {Limit} bytes of memory that it may use. At the limit, writes that grow it are rejected. Delete "
        + "znodes, give the server more memory, or set coordination.memoryLimitInKb. See docs/server/memory.md")]
    private static partial void LogTreeLarge(ILogger logger, long bytes, long limit);

    [LoggerMessage(421, LogLevel.Error,
        "Memory is nearly full: the tree uses {Bytes} of the {Limit} bytes that it may use. Delete znodes, give the server more "
        + "memory, or set coordination.memoryLimitInKb. See docs/server/memory.md")]
    private static partial void LogTreeNearlyFull(ILogger logger, long bytes, long limit);

    [LoggerMessage(422, LogLevel.Error,
        "Rejected a write (error -119) because it would grow the tree beyond its memory limit of {Limit} bytes; {Count} rejected since "
        + "startup. Delete znodes, give the server more memory, or set coordination.memoryLimitInKb. See docs/server/memory.md")]
    private static partial void LogGrowthRejected(ILogger logger, long limit, long count);

    [LoggerMessage(423, LogLevel.Information, "The tree has shrunk to {Bytes} of the {Limit} bytes of memory that it may use")]
    private static partial void LogTreeShrunk(ILogger logger, long bytes, long limit);

    public void TreeLarge(long bytes, long limit)
    {
        if (_throttle.ShouldLog(nameof(TreeLarge)))
            LogTreeLarge(logger, bytes, limit);
    }

    public void TreeNearlyFull(long bytes, long limit)
    {
        if (_throttle.ShouldLog(nameof(TreeNearlyFull)))
            LogTreeNearlyFull(logger, bytes, limit);
    }

    public void GrowthRejected(long limit, long count)
    {
        if (_throttle.ShouldLog(nameof(GrowthRejected)))
            LogGrowthRejected(logger, limit, count);
    }

    public void TreeShrunk(long bytes, long limit)
    {
        if (_throttle.ShouldLog(nameof(TreeShrunk)))
            LogTreeShrunk(logger, bytes, limit);
    }

    public void UnreadTooLong(IPEndPoint remote, long unread, long taken, TimeSpan time)
    {
        if (_throttle.ShouldLog(nameof(UnreadTooLong)))
            LogUnreadTooLong(logger, remote, unread, taken, time);
    }

    public void TotalUnreadExceeded(IPEndPoint remote, long unread, long limit)
    {
        if (_throttle.ShouldLog(nameof(TotalUnreadExceeded)))
            LogUnreadAltogether(logger, remote, unread, limit);
    }

    public void AcceptFailed(string reason)
    {
        if (_throttle.ShouldLog(nameof(AcceptFailed)))
            LogAcceptFailed(logger, reason);
    }

    public void SessionThrottled(IPEndPoint remote)
    {
        if (_throttle.ShouldLog(nameof(SessionThrottled)))
            LogSessionThrottled(logger, remote);
    }

    public void NoSpaceForSession(IPEndPoint remote)
    {
        if (_throttle.ShouldLog(nameof(NoSpaceForSession)))
            LogNoRoomForSession(logger, remote);
    }

    public void LargeRequestRejected(IPEndPoint remote, int length, long limit)
    {
        if (_throttle.ShouldLog(nameof(LargeRequestRejected)))
            LogLargeRequestRejected(logger, remote, length, limit);
    }
}
