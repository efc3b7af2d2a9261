using System.Globalization;

namespace Coordination.Recipes;

/// <summary>Applies an operator's requests to a job record, and refuses those that would have no effect.</summary>
internal static class JobRequests
{
    public static JobRecord Pause(JobRecord record)
    {
        foreach (WaitingRun rerun in record.Attempts.Pending.Where(static run => run.RetryTime is null))
            record = record with { Attempts = record.Attempts.Without(rerun) };
        return record with { Paused = true, Triggered = false, Next = null };
    }

    public static JobRecord Cancel(JobRecord record, IReadOnlyList<string> instances)
    {
        ScheduledJobRun? run = record.Unfinished;
        if (run is { Outcome: ScheduledJobOutcome.Running } && instances.Count > 0)
        {
            AttemptDetails details = record.Details ?? new(run.FencingToken, run.ScheduledTime);
            return record with { Attempts = record.Attempts with { Current = details with { IsCanceled = true } } };
        }

        if (run is not null)
            return record.WithCanceledRun(run);
        if (record.Attempts.Pending.Count > 0)
            return record with { Triggered = false, Attempts = record.Attempts with { Pending = [] } };
        return record.Triggered ? record with { Triggered = false } : throw new InvalidOperationException("No run is in progress or waiting.");
    }

    public static JobRecord Rerun(JobRecord record, DateTimeOffset scheduledTime, DateTimeOffset now)
    {
        if (record.Attempts.Pending.Count >= JobAttempts.MaxPending)
            throw new InvalidOperationException(OneLine(
                $"{JobAttempts.MaxPending} runs are already waiting. Wait for them, or cancel them."));

        ScheduledJobRun? earlier = record.Runs.FirstOrDefault(run => run.ScheduledTime == scheduledTime)
            ?? record.Runs.FirstOrDefault(run => run.ScheduledTime.ToUnixTimeSeconds() == scheduledTime.ToUnixTimeSeconds());
        bool isPast = scheduledTime <= record.Last || (scheduledTime <= now && scheduledTime < (record.Next ?? now));
        if (earlier is null && !(isPast && IsOccurrence(record, scheduledTime)))
        {
            throw new ArgumentException(
                OneLine($"{scheduledTime:u} is not a past occurrence of '{record.Schedule}' ({record.TimeZone ?? "UTC"})."),
                nameof(scheduledTime));
        }

        var again = new WaitingRun(earlier?.ScheduledTime ?? scheduledTime.ToUniversalTime(), (earlier?.Attempt ?? 0) + 1, IsManual: true);
        return record with { Attempts = record.Attempts.With(again) };
    }

    private static bool IsOccurrence(JobRecord record, DateTimeOffset time)
    {
        if (!TimeZoneInfo.TryFindSystemTimeZoneById(record.TimeZone ?? "UTC", out TimeZoneInfo? zone))
            throw new InvalidOperationException(OneLine($"This machine does not have the job's time zone, {record.TimeZone}."));

        JobSchedule schedule = record.Schedule.Split(' ') is ["every", var text] && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var period)
            ? JobSchedule.Every(period)
            : JobSchedule.ParseStored(record.Schedule) with { Zone = zone };
        return schedule.After(time.AddTicks(-1)) == time;
    }
}
