using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides options for a scheduled job. The options are named after the job, or <c>"key:name"</c> with a keyed client.</summary>
public sealed class ScheduledJobOptions
{
    /// <summary>The default of <see cref="BasePath"/>.</summary>
    public const string DefaultBasePath = "/scheduled-jobs";

    /// <summary>Gets or sets the time zone of a cron expression. The default is UTC. A fixed period does not use it.</summary>
    public TimeZoneInfo TimeZone { get; set; } = TimeZoneInfo.Utc;

    /// <summary>
    /// Gets or sets a value that indicates whether an occurrence is skipped if it cannot start within a minute of its time. The default is
    /// <see langword="false"/>: the latest missed occurrence runs as soon as possible.
    /// </summary>
    public bool SkipMissedRuns { get; set; }

    /// <summary>
    /// Gets or sets how long a run can continue after the host begins to stop, before its token is canceled. The default is 5 seconds.
    /// </summary>
    public TimeSpan GracePeriod { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets the parent path of the job's znodes. The default is <c>/scheduled-jobs</c>.</summary>
    public string BasePath { get; set; } = DefaultBasePath;

    /// <summary>
    /// Gets or sets a clock for tests, such as <c>FakeTimeProvider</c>, that decides when the job is due. The default is
    /// <see langword="null"/>: the servers' clock decides, so that an instance with a wrong clock cannot run the job early.
    /// </summary>
    public TimeProvider? TimeProvider { get; set; }

    internal string? Violation()
    {
        if (TimeZone is null)
            return $"{nameof(TimeZone)} must not be null.";
        if (GracePeriod < TimeSpan.Zero || GracePeriod > TimeSpan.FromDays(1))
            return $"{nameof(GracePeriod)} must be between zero and one day, for example \"00:00:05\" for 5 s.";
        return ZnodePath.Violation(BasePath) is { } reason ? $"{nameof(BasePath)} is not a valid znode path: {reason}." : null;
    }
}
