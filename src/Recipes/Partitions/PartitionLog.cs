using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class PartitionLog
{
    [LoggerMessage(3410, LogLevel.Error, "Processing of partition {Partition} failed. Restarting in {Delay}.")]
    public static partial void PartitionWorkThrew(this ILogger logger, string partition, TimeSpan delay, Exception exception);

    [LoggerMessage(3411, LogLevel.Warning,
        "Cannot store the assignment of partitions at {Path}, because {Reason}. "
        + "Until then, partitions are assigned by hashing, which is uneven and requires that all instances list the same ones.")]
    public static partial void AssignmentRefused(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3412, LogLevel.Information,
        "The partitions of {Path} are assigned by hashing, because an instance cannot store the assignment.")]
    public static partial void PartitionHashingBegan(this ILogger logger, ZnodePath path);

    [LoggerMessage(3413, LogLevel.Information, "The partitions of {Path} are no longer assigned by hashing.")]
    public static partial void PartitionHashingEnded(this ILogger logger, ZnodePath path);

    [LoggerMessage(3414, LogLevel.Error, "The source of the partitions of {Path} failed. Keeping the last list, if any, and subscribing again.")]
    public static partial void PartitionSourceFailed(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3415, LogLevel.Error, "Skipping the partitions of {Path} whose name is null, empty or too large: {Count}. The other partitions run.")]
    public static partial void PartitionNamesInvalid(this ILogger logger, ZnodePath path, int count);

    [LoggerMessage(3416, LogLevel.Warning,
        "The work on some partitions of {Path} did not stop within the host's shutdown timeout. Their locks are released when the client closes.")]
    public static partial void PartitionedServiceLate(this ILogger logger, ZnodePath path);

    [LoggerMessage(3417, LogLevel.Error, "The partitioned service at {Path} has stopped, and runs no partitions until the application restarts.")]
    public static partial void PartitionedServiceStopped(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3418, LogLevel.Warning,
        "The source of the partitions of {Path} has emitted no list in {Duration}, so this instance runs none. "
        + "Use a source that gives each subscriber the current list, such as a BehaviorSubject.")]
    public static partial void PartitionSourceSilent(this ILogger logger, ZnodePath path, TimeSpan duration);

    [LoggerMessage(3419, LogLevel.Warning,
        "Deleted {Path} to make room in a full quota. Delete data, or raise the quota. "
        + "Otherwise the partitions are assigned by hashing after the next join or change to their list.")]
    public static partial void AssignmentEvicted(this ILogger logger, ZnodePath path);

    [LoggerMessage(3421, LogLevel.Warning,
        "The partition at {Path} has not run for {Duration}, while instances keep leaving soon after their start. "
        + "This instance runs it until its owner does. Look for an instance that keeps crashing.")]
    public static partial void PartitionUnattended(this ILogger logger, ZnodePath path, TimeSpan duration);

    [LoggerMessage(3422, LogLevel.Warning,
        "Instances of {Path} keep leaving soon after their start, so a new instance gets no partitions for its first {Duration}. "
        + "Look for an instance that keeps crashing.")]
    public static partial void PartitionCrashLoop(this ILogger logger, ZnodePath path, TimeSpan duration);

    [LoggerMessage(3423, LogLevel.Information,
        "This instance stands by for up to {Duration}, because instances of {Path} keep leaving soon after their start. The others run its partitions.")]
    public static partial void PartitionStandbyNew(this ILogger logger, ZnodePath path, TimeSpan duration);

    [LoggerMessage(3424, LogLevel.Warning,
        "This instance stands by, because all its partitions of {Path} keep failing with {ExceptionType}, and no other instance's do. "
        + "The others run them, and this instance is tried again in {Duration}.")]
    public static partial void PartitionStandbyFailing(this ILogger logger, ZnodePath path, string? exceptionType, TimeSpan duration);

    [LoggerMessage(3425, LogLevel.Information, "This instance no longer stands by, and takes its share of the partitions of {Path}.")]
    public static partial void PartitionStandbyEnded(this ILogger logger, ZnodePath path);

    [LoggerMessage(3426, LogLevel.Warning,
        "Cannot write under {Path} ({Error}), so an instance that fails or keeps crashing keeps its share of the partitions. "
        + "Check the quota and the ACL.")]
    public static partial void PartitionStandbyRefused(this ILogger logger, ZnodePath path, ErrorCode error);

    [LoggerMessage(3427, LogLevel.Information,
        "This instance's share of the partitions of {Path} is now {Count}. It gained {GainedCount} [{Gained}] and lost {LostCount} [{Lost}].")]
    public static partial void PartitionShareChanged(this ILogger logger, ZnodePath path, int count, int gainedCount, string gained, int lostCount, string lost);
}
