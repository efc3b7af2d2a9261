using Coordination.Recipes.Inspection;
using static Coordination.Recipes.Doctor.Quantities;

namespace Coordination.Recipes.Doctor;

/// <summary>The health rules for services, scheduled jobs and configurations.</summary>
internal static class RecipeFindings
{
    public static readonly TimeSpan LongWait = TimeSpan.FromMinutes(1);

    public static Finding? Check(ServiceDescription service)
    {
        int available = service.Instances.Count(static instance => instance.IsAvailable);
        string text = Invariant($"{available} of {Count(service.Instances.Count, "instance")} available.");
        return available < service.Instances.Count
            ? Found("services", service.Name, text, isSevere: available == 0) with { Path = service.Path.Value }
            : null;
    }

    public static bool IsOverrunning(ScheduledJobStatus job) =>
        job.Runs is [{ Outcome: ScheduledJobOutcome.Running }, ..] && job.NextRun < DateTimeOffset.UtcNow;

    public static Finding? Check(ScheduledJobStatus job)
    {
        ScheduledJobRun? last = job.Runs.FirstOrDefault(static run => run.Outcome is not (ScheduledJobOutcome.Running or ScheduledJobOutcome.Interrupted));
        if (last is { Outcome: ScheduledJobOutcome.Canceled })
            last = JobRecord.LastResultOf(job.Runs);

        Finding? problem = job switch
        {
            { Problem: { } unreadable } => Found("jobs", job.Name, unreadable, isSevere: false),
            { IsCancellationRequested: true } => Found("jobs", job.Name, "The run was asked to stop, but has not ended.", isSevere: false),
            { IsPaused: true } => null,
            { Instances: 0 } => Found("jobs", job.Name, "No running instance has this job.", isSevere: true),
            _ when IsOverrunning(job) => Found("jobs", job.Name, "The run has outlasted its next occurrence.", isSevere: true) with { Since = job.NextRun },
            _ when last is not null && job.PendingRuns.Any(run => run.RetryTime is not null && run.ScheduledTime == last.ScheduledTime) =>
                Found("jobs", job.Name, "The last attempt failed. A retry is waiting.", isSevere: false) with { Since = last.StartTime },
            _ when last is { Outcome: not ScheduledJobOutcome.Succeeded } =>
                Found("jobs", job.Name, $"The last attempt did not succeed ({last.Outcome}).", isSevere: true) with { Since = last.StartTime },
            { NextRun: { } due, Runs: not [{ Outcome: ScheduledJobOutcome.Running }, ..] } when DateTimeOffset.UtcNow - due > LongWait =>
                Found("jobs", job.Name, "The run is overdue.", isSevere: false) with { Since = due },
            _ => null,
        };
        return problem is null ? null : problem with { Item = job.Name, Path = job.Path.Value };
    }

    public static Finding? Check(RootStatus root)
    {
        int rejected = root.Count(RolloutState.Rejected);
        int unknown = root.Count(RolloutState.Unknown);
        string? text = rejected > 0 ? $"{Count(rejected, "instance")} rejected the current values."
            : unknown > 0 ? $"{Count(unknown, "instance")} did not confirm the current values."
            : root.Warnings.Count > 0 ? $"{Count(root.Warnings.Count, "warning")} about keys that may not have their intended effect."
            : root.Problem;
        return text is null ? null : Found("configuration", root.Root.Value, text, isSevere: rejected > 0) with { Path = root.Root.Value };
    }

    public static Finding Found(string check, string subject, string message, bool isSevere) =>
        new(isSevere ? Severity.Error : Severity.Warning, check, message, Advice: "") { Subject = subject };
}
