using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class QueueLog
{
    [LoggerMessage(3420, LogLevel.Warning,
        "Skipping the unreadable queue item {Path}. It stays in the queue until you delete it. {Reason}")]
    public static partial void UnreadableItem(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3450, LogLevel.Error, "Processing of the queue item {Path} failed. This instance skips it for {Delay}.")]
    public static partial void QueueItemFailed(this ILogger logger, ZnodePath path, TimeSpan delay, Exception exception);

    [LoggerMessage(3451, LogLevel.Warning,
        "The queue item {Path} was not completed, because its lock was lost or released, or another client deleted it. "
        + "It may be processed twice.")]
    public static partial void QueueItemLost(this ILogger logger, ZnodePath path, Exception? exception);

    [LoggerMessage(3452, LogLevel.Warning,
        "The queue item {Path} was processed, but completing it failed. If it is still in the queue, it is processed again.")]
    public static partial void QueueItemNotCompleted(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3453, LogLevel.Warning, "Failed to dispose the queue item {Path}. It may still be locked.")]
    public static partial void QueueItemNotReleased(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3454, LogLevel.Warning,
        "A consumer disappeared while it worked on the queue item {Path} (crash number {Crashes}). The item waits for {Delay}. "
        + "If this repeats, check whether the item crashes its process.")]
    public static partial void QueueItemCrashed(this ILogger logger, ZnodePath path, int crashes, TimeSpan delay);

    [LoggerMessage(3455, LogLevel.Error,
        "Cannot lock an item of the queue {Path}, because a quota is full. Raise the quota that covers {Locks}, or delete znodes under it. "
        + "Retrying every second.")]
    public static partial void QueueLockRefused(this ILogger logger, ZnodePath path, ZnodePath locks, Exception exception);

    [LoggerMessage(3456, LogLevel.Warning,
        "Cannot record attempts for the queue {Path}. Its items are still processed, but failures are not shown and crashes cause no delay. "
        + "Check the ACL and the quota of {Directory}.")]
    public static partial void QueueRecordRefused(this ILogger logger, ZnodePath path, ZnodePath directory, Exception exception);

    [LoggerMessage(3457, LogLevel.Error,
        "The queue item {Path} is parked after {Failures} failed attempts. Fix the cause and run 'coordination queues retry', or delete the item.")]
    public static partial void QueueItemParked(this ILogger logger, ZnodePath path, int failures);

    [LoggerMessage(3458, LogLevel.Warning,
        "A handler of the queue {Path} has not ended within the host's shutdown timeout. Its item will be processed again.")]
    public static partial void QueueWorkerLate(this ILogger logger, ZnodePath path);

    [LoggerMessage(3460, LogLevel.Warning,
        "The name of the queue item {Path} does not fit a {Kind} queue, so this consumer leaves it. "
        + "Set QueueOptions.Kind to the same value in every producer and consumer.")]
    public static partial void QueueItemOfOtherKind(this ILogger logger, ZnodePath path, QueueKind kind);
}
