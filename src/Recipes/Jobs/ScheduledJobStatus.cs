using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Describes a scheduled job as the servers store it. All times are in UTC, on the servers' clock.</summary>
/// <param name="Path">The path of the job's znode.</param>
public sealed record ScheduledJobStatus(ZnodePath Path)
{
    /// <summary>Gets the name of the job.</summary>
    public string Name => Path.Name;

    /// <summary>Gets the schedule in effect: a cron expression, or a period such as <c>every 00:05:00</c>.</summary>
    public string Schedule { get; init; } = "";

    /// <summary>Gets the ID of the cron expression's time zone, or <see langword="null"/> for a period.</summary>
    public string? TimeZone { get; init; }

    /// <summary>
    /// Gets the next occurrence, or <see langword="null"/> if the job is paused or no instance has scheduled it since it was resumed.
    /// </summary>
    public DateTimeOffset? NextRun { get; init; }

    /// <summary>Gets a value that indicates whether the job is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets a value that indicates whether a manual run is waiting to start.</summary>
    public bool IsTriggered { get; init; }

    /// <summary>Gets a value that indicates whether the running attempt was asked to stop, and has not ended yet.</summary>
    public bool IsCancellationRequested { get; init; }

    /// <summary>Gets the retries and the requested reruns that are waiting to start.</summary>
    public IReadOnlyList<ScheduledJobPendingRun> PendingRuns { get; init; } = [];

    /// <summary>Gets the number of running instances that have registered the job.</summary>
    public int Instances { get; init; }

    /// <summary>Gets the last ten attempts, newest first.</summary>
    public IReadOnlyList<ScheduledJobRun> Runs { get; init; } = [];

    /// <summary>Gets the last attempt that failed or was abandoned, even if it is older than <see cref="Runs"/>. A cancellation does not count.</summary>
    public ScheduledJobRun? LastFailure { get; init; }

    /// <summary>Gets the reason why the job cannot be read, or <see langword="null"/>. If it is set, only the path is known.</summary>
    public string? Problem { get; init; }
}

/// <summary>Describes an attempt of a scheduled job that is waiting to start.</summary>
/// <param name="ScheduledTime">The time of the occurrence.</param>
/// <param name="Attempt">The number that the attempt will have.</param>
/// <param name="RetryTime">When a retry is due, or <see langword="null"/> for a requested rerun.</param>
public sealed record ScheduledJobPendingRun(DateTimeOffset ScheduledTime, int Attempt, DateTimeOffset? RetryTime);

/// <summary>Describes one attempt of a scheduled job.</summary>
/// <param name="ScheduledTime">The time of the occurrence. For a manual run, it is the start of the first attempt.</param>
/// <param name="Attempt">The number of the attempt at this occurrence, starting at 1.</param>
/// <param name="StartTime">The time when the attempt started.</param>
/// <param name="Instance">The identity of the instance, by default its host name and process ID.</param>
/// <param name="FencingToken">The fencing token of the attempt.</param>
/// <param name="Outcome">How the attempt ended.</param>
public sealed record ScheduledJobRun(
    DateTimeOffset ScheduledTime, int Attempt, DateTimeOffset StartTime, string Instance, long FencingToken, ScheduledJobOutcome Outcome)
{
    /// <summary>Gets a value that indicates whether the run was triggered manually.</summary>
    public bool IsManual { get; init; }

    /// <summary>Gets how long the attempt took, or <see langword="null"/> if it is running or was lost.</summary>
    public TimeSpan? Duration { get; init; }

    /// <summary>Gets why the attempt failed, such as the types and truncated messages of its exception and of the innermost cause.</summary>
    public string? Error { get; init; }
}

/// <summary>Specifies how an attempt of a scheduled job ended.</summary>
public enum ScheduledJobOutcome
{
    /// <summary>The attempt has not ended.</summary>
    Running,

    /// <summary>The job returned.</summary>
    Succeeded,

    /// <summary>The job threw an exception or timed out. See <see cref="ScheduledJobOptions.MaxRetries"/>.</summary>
    Failed,

    /// <summary>The host stopped and canceled the job. The occurrence is repeated.</summary>
    Interrupted,

    /// <summary>The instance crashed or lost its lock before it recorded an outcome. The occurrence is repeated.</summary>
    Lost,

    /// <summary>This is the third lost attempt at the same occurrence, or it was too late to repeat it. The occurrence is not repeated.</summary>
    Abandoned,

    /// <summary>The run was canceled with <see cref="ScheduledJobManager.CancelAsync"/>. It is neither retried nor repeated.</summary>
    Canceled,
}
