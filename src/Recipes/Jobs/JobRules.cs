namespace Coordination.Recipes;

/// <summary>Decides what the holder of a job's lock does next. It performs no I/O and reads no clock.</summary>
/// <param name="schedule">This instance's schedule.</param>
/// <param name="skipsMissedRuns">See <see cref="ScheduledJobOptions.SkipMissedRuns"/>.</param>
internal sealed class JobRules(JobSchedule schedule, bool skipsMissedRuns, string identity)
{
    public const int MaxLosses = 3;
    public const string Skipped = "The run was not repeated in time, and SkipMissedRuns is set.";

    /// <summary>How late an occurrence can start before it counts as missed.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);

    /// <summary>The longest random delay before trying the lock. Without the delay, the fastest instance would run every job.</summary>
    public static readonly TimeSpan Spread = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan LongestHeadStart = TimeSpan.FromSeconds(2) - Spread;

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

    /// <summary>
    /// Returns how long this instance lets the others try first after its own failure. That is at most half of the time until the next
    /// occurrence, so that a job that fails on every instance misses none.
    /// </summary>
    public TimeSpan HeadStartOfOthers(IEnumerable<string> instances, DateTimeOffset now)
    {
        string prefix = PrefixOf(schedule.Text, schedule.ZoneId);
        if (!instances.Any(name => name.StartsWith(prefix, StringComparison.Ordinal) && !name.StartsWith(InstanceName, StringComparison.Ordinal)))
            return TimeSpan.Zero;

        TimeSpan available = (schedule.After(now) - now - Spread) / 2 ?? LongestHeadStart;
        return new(Math.Clamp(available.Ticks, 0, LongestHeadStart.Ticks));
    }

    public JobRecord Create(DateTimeOffset now) => new(JobRecord.CurrentVersion, schedule.Text, [], schedule.ZoneId, schedule.After(now));

    /// <summary>Returns the updated job record, or an equal record if there is nothing to do.</summary>
    /// <param name="now">The time on the servers' clock.</param>
    /// <param name="fencingToken">The token of the lock. If the result has a running attempt with this token, the caller runs it.</param>
    /// <param name="wasJustLocked">Whether this instance has seen the lock held within the <see cref="Tolerance"/>.</param>
    public JobRecord Advance(JobRecord record, DateTimeOffset now, long fencingToken, bool wasJustLocked = false)
    {
        // The record already has a running attempt with this fencing token: an earlier write succeeded, but its reply was lost.
        if (record.RunOf(fencingToken) is not null)
            return record;

        if (record is { Unfinished: { } canceled, Details.IsCanceled: true })
            record = record.WithCanceledRun(canceled);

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

        bool mayStart = !record.Paused || record.Triggered || record.Attempts.Pending.Any(static run => run.RetryTime is null);
        if (!mayStart)
            return record;

        (record, WaitingRun? due) = TakeDueRun(skipsMissedRuns ? WithoutLateRuns(record, now, wasJustLocked) : record, now);
        if (due is null)
            return record;

        var run = new ScheduledJobRun(due.ScheduledTime, due.Attempt, now, JobRecord.Clip(identity), fencingToken, ScheduledJobOutcome.Running);
        var details = new AttemptDetails(fencingToken, due.ScheduledTime, due.Failures, schedule.After(now));
        return record.WithNewRun(run with { IsManual = due.IsManual }) with { Attempts = record.Attempts with { Current = details } };
    }

    /// <summary>Records the end of an attempt and plans its retry, unless it is already recorded or another attempt has begun.</summary>
    public static JobRecord End(JobRecord record, ScheduledJobRun ended, DateTimeOffset now, ScheduledJobOptions options)
    {
        // Only the attempt's own instance records a duration.
        if (record.Runs is not [{ Duration: null } latest, ..] || latest.FencingToken != ended.FencingToken)
            return record;
        if (record.Details is { IsCanceled: true } && ended.Outcome != ScheduledJobOutcome.Succeeded)
            return record.WithCanceledRun(ended);

        record = record.WithEndedRun(ended);
        int failures = (record.Details?.Failures ?? 0) + 1;
        bool isRetried = ended.Outcome == ScheduledJobOutcome.Failed && failures <= options.MaxRetries;
        if (!isRetried || record.Attempts.Pending.Count >= JobAttempts.MaxPending)
            return record;

        var retry = new WaitingRun(ended.ScheduledTime, ended.Attempt + 1, ended.IsManual, now + options.DelayAfter(failures), failures);
        return record with { Attempts = record.Attempts.With(retry) };
    }

    /// <summary>Returns when the next occurrence or retry is due, or null if none is.</summary>
    public static DateTimeOffset? NextDue(JobRecord record) =>
        record.Paused ? null : record.Attempts.Pending.Select(static run => run.RetryTime).Append(record.Next).Min();

    private JobRecord WithoutLateRuns(JobRecord record, DateTimeOffset now, bool wasJustLocked)
    {
        if (record.Unfinished is { IsManual: false } run)
        {
            // A lost attempt has no recorded end, but it ran for as long as the lock was held. However, the lock of a dead instance also
            // outlasts an outage of the servers, so it proves nothing once a later occurrence has come.
            bool isSuperseded = schedule.After(run.ScheduledTime) <= now;
            DateTimeOffset ended = run.StartTime + run.Duration ?? (wasJustLocked && !isSuperseded ? now : run.StartTime);
            if (now - ended > Tolerance)
                record = record.WithEndedRun(run with { Outcome = ScheduledJobOutcome.Abandoned, Error = Skipped });
        }

        foreach (WaitingRun late in record.Attempts.Pending.Where(retry => !retry.IsManual && now - retry.RetryTime > Tolerance))
            record = record with { Attempts = record.Attempts.Without(late) };
        return record;
    }

    private (JobRecord Record, WaitingRun? Due) TakeDueRun(JobRecord record, DateTimeOffset now)
    {
        JobAttempts attempts = record.Attempts;
        if (record.Unfinished is { } before)
        {
            int failures = attempts.Current?.ScheduledTime == before.ScheduledTime ? attempts.Current.Failures : 0;
            return (record, new(before.ScheduledTime, before.Attempt + 1, before.IsManual, Failures: failures));
        }

        if (record.Triggered)
            return (record with { Triggered = false }, new(now, Attempt: 1, IsManual: true));

        // Waiting runs and due occurrences take turns, so that neither can keep the other from running.
        bool isTurnOfSchedule = record.Next <= now && record.Runs is not [{ Attempt: 1, IsManual: false }, ..];
        WaitingRun? waiting = attempts.Pending.FirstOrDefault(run => run.RetryTime is null || (!record.Paused && run.RetryTime <= now));
        if (waiting is not null && !isTurnOfSchedule)
            return (record with { Attempts = attempts.Without(waiting), Losses = 0 }, waiting);
        if (record.Next is not { } next || next > now)
            return (record, null);

        DateTimeOffset latest = schedule.Latest(next, now);
        bool isSkipped = skipsMissedRuns && now - latest > Tolerance;
        return (record with { Last = latest, Next = schedule.After(latest) }, isSkipped ? null : new(latest, Attempt: 1, IsManual: false));
    }

    private static string PrefixOf(string text, string? zone) => $"{StableHash.Of($"{text}\n{zone}"):x16}-";

    private bool HasOwnSchedule(JobRecord record) => record.Schedule == schedule.Text && record.TimeZone == schedule.ZoneId;
}
