namespace Coordination.Recipes;

/// <summary>Decides what the holder of a job's lock does next. It performs no I/O and reads no clock.</summary>
/// <param name="schedule">This instance's schedule.</param>
/// <param name="skipsMissedRuns">See <see cref="ScheduledJobOptions.SkipMissedRuns"/>.</param>
internal sealed class JobRules(JobSchedule schedule, bool skipsMissedRuns, string identity)
{
    public const int MaxLosses = 3;

    /// <summary>How late an occurrence can start before it counts as missed.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The name of the ephemeral znode that announces this instance. It starts with a hash of the instance's schedule, so that other
    /// instances can see which schedules are in use.
    /// </summary>
    public string InstanceName { get; } = $"{PrefixOf(schedule.Text, schedule.ZoneId)}{Guid.NewGuid():N}";

    /// <summary>
    /// Whether this instance may run the job. It may not if its schedule differs from the stored one and a live instance still uses the
    /// stored one. This keeps the old and new schedules from alternating during a rolling deployment.
    /// </summary>
    public bool MayRun(JobRecord? record, IEnumerable<string> instances) =>
        record is null || HasOwnSchedule(record)
        || !instances.Any(name => name.StartsWith(PrefixOf(record.Schedule, record.TimeZone), StringComparison.Ordinal));

    public JobRecord Create(DateTimeOffset now) => new(JobRecord.CurrentVersion, schedule.Text, [], schedule.ZoneId, schedule.After(now));

    /// <summary>Returns the updated job record, or an equal record if there is nothing to do.</summary>
    /// <param name="now">The time on the servers' clock.</param>
    /// <param name="fencingToken">The token of the lock. If the result has a running attempt with this token, the caller runs it.</param>
    public JobRecord Advance(JobRecord record, DateTimeOffset now, long fencingToken)
    {
        // The record already has a running attempt with this fencing token: an earlier write succeeded, but its reply was lost.
        if (record.RunOf(fencingToken) is not null)
            return record;

        // An attempt is still recorded as running, but the caller now holds the lock. The instance that started the attempt must therefore
        // have crashed or lost the lock.
        if (record.Runs is [{ Outcome: ScheduledJobOutcome.Running } lost, ..])
        {
            ScheduledJobOutcome outcome = record.Losses + 1 < MaxLosses ? ScheduledJobOutcome.Lost : ScheduledJobOutcome.Abandoned;
            record = record.WithEndedRun(lost with { Outcome = outcome }) with { Losses = record.Losses + 1 };
        }

        if (!HasOwnSchedule(record))
            record = record with { Schedule = schedule.Text, TimeZone = schedule.ZoneId, Next = null };
        if (record is { Next: null, Paused: false })
            record = record with { Next = schedule.After(record.Last is { } last && last > now ? last : now) };
        if (record is { Paused: true, Triggered: false })
            return record;

        var run = new ScheduledJobRun(now, Attempt: 1, now, JobRecord.Clip(identity), fencingToken, ScheduledJobOutcome.Running);
        if (record.Runs is [{ Outcome: ScheduledJobOutcome.Lost or ScheduledJobOutcome.Interrupted } before, ..])
            return record.WithNewRun(run with { ScheduledTime = before.ScheduledTime, Attempt = before.Attempt + 1, IsManual = before.IsManual });
        if (record.Triggered)
            return record.WithNewRun(run with { IsManual = true }) with { Triggered = false };
        if (record.Next is not { } next || next > now)
            return record;

        DateTimeOffset latest = schedule.Latest(next, now);
        record = record with { Last = latest, Next = schedule.After(latest) };
        return skipsMissedRuns && now - latest > Tolerance ? record : record.WithNewRun(run with { ScheduledTime = latest });
    }

    private static string PrefixOf(string text, string? zone) => $"{StableHash.Of($"{text}\n{zone}"):x16}-";

    private bool HasOwnSchedule(JobRecord record) => record.Schedule == schedule.Text && record.TimeZone == schedule.ZoneId;
}
