using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>The log events about the schedules and options of jobs. Their IDs start at 3730.</summary>
internal static partial class JobSettingsLog
{
    [LoggerMessage(3730, LogLevel.Information, "Job {Job} has the schedule '{Schedule}' ({TimeZone}). Its next run is {NextRun}.")]
    public static partial void JobScheduleRead(this ILogger logger, string job, string schedule, string timeZone, string nextRun);

    [LoggerMessage(3731, LogLevel.Warning,
        "The schedule '{Schedule}' of job {Job} looks like another cron dialect. {Difference} Its next runs are {NextRuns}.")]
    public static partial void JobDialectDiffers(this ILogger logger, string schedule, string job, string difference, string nextRuns);

    [LoggerMessage(3732, LogLevel.Warning, "Job {Job} has a fixed period, which ignores the time zone {TimeZone}. Use a cron expression for local times.")]
    public static partial void JobTimeZoneIgnored(this ILogger logger, string job, string timeZone);

    [LoggerMessage(3733, LogLevel.Warning,
        "The ScheduledJobOptions named '{Name}' have no effect. Name them after a job ({Jobs}), or use ConfigureAll for every job.")]
    public static partial void JobOptionsUnused(this ILogger logger, string name, string jobs);

    [LoggerMessage(3734, LogLevel.Warning, "The option {Option} of job {Job} has changed. The change takes effect after a restart.")]
    public static partial void JobOptionChanged(this ILogger logger, string option, string job);
}
