using System.ComponentModel;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using static System.Threading.Timeout;

namespace Coordination.Recipes;

/// <summary>Provides options for a scheduled job. The options are named after the job, or <c>"key:name"</c> with a keyed client.</summary>
public sealed class ScheduledJobOptions : BindableOptions
{
    /// <summary>The default of <see cref="BasePath"/>.</summary>
    public const string DefaultBasePath = "/scheduled-jobs";

    /// <summary>Gets or sets the time zone of a cron expression. The default is UTC. A fixed period does not use it.</summary>
    [ConfigurationKeyName(nameof(TimeZoneInfo))]
    public TimeZoneInfo TimeZone { get; set; } = TimeZoneInfo.Utc;

    /// <summary>Gets or sets <see cref="TimeZone"/> by its ID, such as <c>Europe/Berlin</c>.</summary>
    /// <exception cref="TimeZoneNotFoundException">This machine does not have the time zone.</exception>
    public string TimeZoneId
    {
        get => TimeZone.Id;

        // The configuration binder writes back the value that it read, which can be the ID of a custom time zone.
        set => TimeZone = string.IsNullOrWhiteSpace(value) || value == TimeZone.Id ? TimeZone : TimeZoneInfo.FindSystemTimeZoneById(value.Trim());
    }

    /// <summary>Receives the <c>TimeZone</c> setting from the configuration binder, which cannot create a <see cref="TimeZoneInfo"/>.</summary>
    [ConfigurationKeyName(nameof(TimeZone))]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IConfigurationSection? TimeZoneSetting
    {
        get => null;
        set => TimeZoneId = value?.Value ?? value?[nameof(TimeZoneInfo.Id)] ?? "";
    }

    /// <summary>
    /// Gets or sets a value that indicates whether an occurrence is skipped if it cannot start within a minute of its time. The default is
    /// <see langword="false"/>: the latest missed occurrence runs as soon as possible.
    /// </summary>
    public bool SkipMissedRuns { get; set; }

    /// <summary>
    /// Gets or sets how long a run can continue after the host begins to stop, before its token is canceled. The default,
    /// <see cref="InfiniteTimeSpan"/>, stands for 80% of the host's shutdown timeout.
    /// </summary>
    public TimeSpan GracePeriod { get; set; } = InfiniteTimeSpan;

    /// <summary>
    /// Gets or sets how long an attempt can take before its token is canceled and it counts as failed. By default there is no limit. The
    /// next run still waits until the job returns.
    /// </summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Gets or sets how often an occurrence is retried after the job throws or times out. The default is 0.</summary>
    public int MaxRetries { get; set; }

    /// <summary>Gets or sets the delay before the first retry. It doubles with each further retry. The default is 10 seconds.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the delay at which <see cref="RetryDelay"/> stops doubling. The default is one hour.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// Gets or sets the name that tells this application from another one with the same job name. The default is the host's application
    /// name. Give programs that share a job on purpose the same name.
    /// </summary>
    public string? ApplicationName { get; set; }

    /// <summary>Gets or sets the parent path of the job's znodes. The default is <c>/scheduled-jobs</c>.</summary>
    public string BasePath { get; set; } = DefaultBasePath;

    /// <summary>
    /// Gets or sets a clock for tests, such as <c>FakeTimeProvider</c>, that decides when the job is due. The default is
    /// <see langword="null"/>: the servers' clock decides, so that an instance with a wrong clock cannot run the job early.
    /// </summary>
    public TimeProvider? TimeProvider { get; set; }

    internal TimeSpan DelayAfter(int failures) =>
        new((long)Math.Min(Math.ScaleB(RetryDelay.Ticks, failures - 1), Math.Max(RetryDelay.Ticks, MaxRetryDelay.Ticks)));

    internal string? Violation()
    {
        if (TimeZone is null)
            return $"{nameof(TimeZone)} must not be null.";
        if (Timeout <= TimeSpan.Zero && Timeout != InfiniteTimeSpan)
            return $"{nameof(Timeout)} must be positive, or null for no limit.";
        if (MaxRetries < 0)
            return $"{nameof(MaxRetries)} must not be negative.";
        if (!IsAtMostOneDay(RetryDelay) || !IsAtMostOneDay(MaxRetryDelay))
            return $"{nameof(RetryDelay)} and {nameof(MaxRetryDelay)} must be between zero and one day.";
        if (GracePeriods.Violation(GracePeriod) is { } grace)
            return grace;
        return ZnodePath.Violation(BasePath) is { } reason ? $"{nameof(BasePath)} is not a valid znode path: {reason}." : null;
    }

    private static bool IsAtMostOneDay(TimeSpan delay) => delay >= TimeSpan.Zero && delay <= TimeSpan.FromDays(1);
}
