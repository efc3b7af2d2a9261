using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <content>Event IDs: 3400 values, 3410 partitions, 3420 queues.</content>
internal static partial class RecipeLog
{
    [LoggerMessage(3400, LogLevel.Warning, "Ignoring an unreadable update of the shared value {Path} and keeping the last value. {Reason}")]
    public static partial void UnreadableValue(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3401, LogLevel.Warning, "Cannot watch the shared value {Path}. The local value may be out of date.")]
    public static partial void ValueNotFollowed(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3410, LogLevel.Error, "Processing of partition {Partition} failed. Restarting in {Delay}.")]
    public static partial void PartitionWorkThrew(this ILogger logger, string partition, TimeSpan delay, Exception exception);

    [LoggerMessage(3420, LogLevel.Warning,
        "Skipping the unreadable queue item {Path}. It stays in the queue until you delete it. {Reason}")]
    public static partial void UnreadableItem(this ILogger logger, ZnodePath path, string reason);
}
