namespace Coordination.Recipes;

/// <summary>
/// Estimates the servers' time from the ctime of the lock znode that this instance last created for the job. The estimate only decides when
/// to try to acquire the lock. Whether the job is really due is then decided from the new lock znode's ctime, so trying too early is
/// harmless.
/// </summary>
/// <param name="local">The instance's clock, which may be wrong.</param>
/// <param name="replacement">See <see cref="ScheduledJobOptions.TimeProvider"/>.</param>
internal sealed class JobClock(TimeProvider local, TimeProvider? replacement)
{
    private static readonly TimeSpan SampleLifetime = TimeSpan.FromHours(1);

    private volatile Sample? _sample;
    private Sample? _begun;

    /// <summary>The clock whose timers wait for an occurrence.</summary>
    public TimeProvider Timers { get; } = replacement ?? local;

    /// <summary>Whether a test's clock is used instead of the servers' clock.</summary>
    public bool IsReplaced => replacement is not null;

    /// <summary>The estimated server time, or null before the first sample.</summary>
    public DateTimeOffset? Now => replacement?.GetUtcNow() ?? (_sample is { } sample ? sample.Server + AgeOf(sample) : null);

    public bool NeedsSample => !IsReplaced && (_sample is not { } sample || AgeOf(sample) > SampleLifetime);

    /// <summary>
    /// Records the local time for the next sample. Call it before creating the lock znode, so that network latency puts the estimate ahead
    /// of the servers' time and the instance tries the lock early instead of late.
    /// </summary>
    public void BeginSample() => _begun = new(local.GetUtcNow(), local.GetTimestamp());

    /// <summary>Stores a sample of the server time. Returns that time, or the test clock's time if there is one.</summary>
    public DateTimeOffset EndSample(DateTimeOffset server)
    {
        _sample = _begun! with { Server = server };
        return replacement?.GetUtcNow() ?? server;
    }

    /// <summary>
    /// Returns the sample's age by the wall clock or the monotonic clock, whichever is greater. The wall clock can be set back, and the
    /// monotonic clock stops while the machine sleeps.
    /// </summary>
    private TimeSpan AgeOf(Sample sample) =>
        new(Math.Max((local.GetUtcNow() - sample.Local).Ticks, local.GetElapsedTime(sample.Timestamp).Ticks));

    private sealed record Sample(DateTimeOffset Local, long Timestamp, DateTimeOffset Server = default);
}
