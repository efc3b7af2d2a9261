using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>The log events about how an application uses its locks.</summary>
internal static partial class LockLog
{
    [LoggerMessage(3011, LogLevel.Error,
        "{Path} exceeded its maximum hold time of {MaximumHoldTime}, so its work was canceled. The lock stays held until the work ends. "
        + "If it does not end, restart this process, or see 'A lock is stuck' in docs/recipes/locks.md.")]
    public static partial void HoldTimeExceeded(this ILogger logger, ZnodePath path, TimeSpan maximumHoldTime);

    [LoggerMessage(3012, LogLevel.Warning,
        "The lock {Path} was requested inside '{Holder}', which already holds it as {HolderPath}. Locks are not reentrant, so a holder that "
        + "awaits this request waits for itself. Remove one of the two acquisitions.")]
    public static partial void LockRequestedByHolder(this ILogger logger, ZnodePath path, string? holder, ZnodePath holderPath);

    [LoggerMessage(3014, LogLevel.Information,
        "A wait of {Timeout} for {Path} timed out, and {Holder} held it throughout. Application: {Application}. Work: {Work}. "
        + "Time since it queued: {SinceQueued}. Trace: {HolderTraceId}. Fencing token: {FencingToken}.")]
    public static partial void HolderOutlastedWait(
        this ILogger logger, ZnodePath path, TimeSpan timeout, string holder, string application, string work, TimeSpan sinceQueued,
        string holderTraceId, long fencingToken);

    [LoggerMessage(3015, LogLevel.Warning, "A request lost its lock or found no usable server, and was answered with 503. Its work may have been done.")]
    public static partial void RequestInterrupted(this ILogger logger, Exception exception);

    [LoggerMessage(3016, LogLevel.Warning, "Possible deadlock: {Cycle}. {Remedy} See 'A lock is stuck' in docs/recipes/locks.md.")]
    public static partial void PossibleDeadlock(this ILogger logger, string cycle, string remedy);

    [LoggerMessage(3017, LogLevel.Information,
        "Still waiting for {Path} after {Waited}, which {Holder} holds. Application: {Application}. Work: {Work}. "
        + "Time since it queued: {SinceQueued}. Trace: {HolderTraceId}. Fencing token: {FencingToken}.")]
    public static partial void StillWaiting(
        this ILogger logger, ZnodePath path, TimeSpan waited, string holder, string application, string work, TimeSpan sinceQueued,
        string holderTraceId, long fencingToken);
}
