using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>The log events that several recipes share. Each recipe has its other events in its own folder.</summary>
internal static partial class RecipeLog
{
    [LoggerMessage(3000, LogLevel.Debug, "Acquired {Path} with fencing token {FencingToken}.")]
    public static partial void HoldAcquired(this ILogger logger, ZnodePath path, long fencingToken);

    [LoggerMessage(3001, LogLevel.Warning, "Lost ownership of {Path} (cause: {Cause}). Work that depends on it must stop.")]
    public static partial void HoldLost(this ILogger logger, ZnodePath path, HoldLoss cause);

    [LoggerMessage(3002, LogLevel.Warning,
        "Deletion of {Path} was not confirmed. Cleanup continues in the background until the znode or its session is gone.")]
    public static partial void ReleaseUnconfirmed(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3003, LogLevel.Warning,
        "{Path} has {Count} children that are not part of this recipe, such as '{Name}'. Give each recipe a path of its own.")]
    public static partial void ForeignChildren(this ILogger logger, ZnodePath path, int count, string name);

    [LoggerMessage(3004, LogLevel.Warning,
        "The sequence counter of {Path} is at {Sequence}, near its limit of 2147483647. To reset it, delete that znode while it is empty.")]
    public static partial void SequenceRunsOut(this ILogger logger, ZnodePath path, int sequence);

    [LoggerMessage(3005, LogLevel.Information,
        "Lost the queue position {Path} because its session ended or the znode was deleted. Rejoining at the end of the queue.")]
    public static partial void Reentering(this ILogger logger, ZnodePath path);

    [LoggerMessage(3006, LogLevel.Error,
        "A subscriber threw an exception and was unsubscribed. Handle exceptions in the subscriber to keep receiving updates.")]
    public static partial void SubscriberThrew(this ILogger logger, Exception exception);

    [LoggerMessage(3007, LogLevel.Debug, "A request or watch on {Path} was interrupted by a connection or server error. Continuing.")]
    public static partial void WaitInterrupted(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3008, LogLevel.Information, "Received a request to release {Path}.")]
    public static partial void ReleaseRequested(this ILogger logger, ZnodePath path);

    [LoggerMessage(3009, LogLevel.Warning,
        "A name with a leading, trailing or doubled '/' maps to {Path}, not to {PlainPath}. Processes that spell the name differently "
        + "do not share it, so use one spelling everywhere. This warning is logged once.")]
    public static partial void ExtraSlashInName(this ILogger logger, ZnodePath path, ZnodePath plainPath);

    [LoggerMessage(3010, LogLevel.Warning, "{Subject} failed. Retrying until it succeeds.")]
    public static partial void BackgroundWorkFailed(this ILogger logger, string subject, Exception exception);

    [LoggerMessage(3013, LogLevel.Error,
        "The contender {Path} uses another naming. If its client arrives later and ignores ours, both hold the lock or lead at the same time. "
        + "{Advice} Before you deploy that change, upgrade or stop the instances that run a version before 0.11.0.")]
    public static partial void IncompatibleContender(this ILogger logger, ZnodePath path, string advice);
}
