using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>The log events of scheduled jobs. Their IDs start at 3700.</summary>
internal static partial class JobLog
{
    [LoggerMessage(3700, LogLevel.Debug, "Job {Job} started attempt {Attempt} for {ScheduledTime:u} with fencing token {FencingToken}.")]
    public static partial void JobStarted(this ILogger logger, string job, int attempt, DateTimeOffset scheduledTime, long fencingToken);

    [LoggerMessage(3701, LogLevel.Information, "Job {Job} ended attempt {Attempt} for {ScheduledTime:u} after {Duration}: {Outcome}.")]
    public static partial void JobEnded(
        this ILogger logger, string job, int attempt, DateTimeOffset scheduledTime, TimeSpan duration, ScheduledJobOutcome outcome);

    [LoggerMessage(3702, LogLevel.Error, "Job {Job} threw an exception in its run for {ScheduledTime:u}.")]
    public static partial void JobFailed(this ILogger logger, string job, DateTimeOffset scheduledTime, Exception exception);

    [LoggerMessage(3703, LogLevel.Warning,
        "Job {Job} lost attempt {Attempt} for {ScheduledTime:u} because {Instance} crashed or lost its lock. The occurrence is repeated.")]
    public static partial void JobAttemptLost(this ILogger logger, string job, int attempt, DateTimeOffset scheduledTime, string instance);

    [LoggerMessage(3704, LogLevel.Error,
        "Job {Job} abandoned the occurrence {ScheduledTime:u} after {Count} lost attempts. Check whether the job crashes its process.")]
    public static partial void JobAbandoned(this ILogger logger, string job, DateTimeOffset scheduledTime, int count);

    [LoggerMessage(3705, LogLevel.Warning,
        "Job {Job} missed its occurrences from {First:u} because it was still running or no instance was available. It continues with {Next:u}.")]
    public static partial void JobRunsMissed(this ILogger logger, string job, DateTimeOffset first, DateTimeOffset? next);

    [LoggerMessage(3706, LogLevel.Warning,
        "Job {Job} keeps the schedule '{Schedule}' ({TimeZone}) of other instances. This instance has another one, and waits until they stop.")]
    public static partial void JobStandingBy(this ILogger logger, string job, string schedule, string timeZone);

    [LoggerMessage(3707, LogLevel.Information, "Job {Job} now has the schedule '{Schedule}' ({TimeZone}).")]
    public static partial void JobRescheduled(this ILogger logger, string job, string schedule, string timeZone);

    [LoggerMessage(3708, LogLevel.Warning,
        "This instance's clock differs from the servers' by {Difference}. Job {Job} follows the servers' clock. "
        + "To use a fake clock in a test, set ScheduledJobOptions.TimeProvider.")]
    public static partial void JobClockDiffers(this ILogger logger, TimeSpan difference, string job);

    [LoggerMessage(3709, LogLevel.Error, "Job {Job} cannot run on this instance. Retrying.")]
    public static partial void JobBlocked(this ILogger logger, string job, Exception exception);

    [LoggerMessage(3710, LogLevel.Warning,
        "Job {Job} did not stop within the host's shutdown timeout. Its occurrence is repeated after this instance's session ends.")]
    public static partial void JobLate(this ILogger logger, string job);

    [LoggerMessage(3711, LogLevel.Warning,
        "Job {Job} waits because its last occurrence {Last:u} is in the future. Synchronize the servers' clocks. "
        + "To restart the schedule now, delete {Path}.")]
    public static partial void JobAhead(this ILogger logger, string job, DateTimeOffset? last, string path);

    [LoggerMessage(3712, LogLevel.Warning, "Job {Job} is giving up its run for {ScheduledTime:u}. {Reason}")]
    public static partial void JobCanceled(this ILogger logger, string job, DateTimeOffset scheduledTime, string reason);

    [LoggerMessage(3713, LogLevel.Warning,
        "Job {Job} is still running for {ScheduledTime:u}, so its occurrence {Next:u} cannot start. "
        + "If it hangs, use 'coordination jobs cancel', and set the option Timeout.")]
    public static partial void JobOverran(this ILogger logger, string job, DateTimeOffset scheduledTime, DateTimeOffset next);

    [LoggerMessage(3714, LogLevel.Error,
        "Job {Job} is also registered by the application '{Applications}', so each runs only some of the occurrences. Give them different "
        + "job names or chroots. If it is the same job, give both the same ScheduledJobOptions.ApplicationName.")]
    public static partial void JobShared(this ILogger logger, string job, string applications);
}
