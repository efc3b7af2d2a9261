using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Recipes;

/// <summary>Reports the jobs that failed, are overdue or cannot run. It uses only cached state and sends no request.</summary>
internal sealed class JobHealthCheck(IReadOnlyList<JobRunner> runners) : IHealthCheck
{
    /// <summary>Describes what is wrong with a job. It omits the exception's message, because health endpoints are often public.</summary>
    public static string? Diagnose(JobRecord record, DateTimeOffset? now)
    {
        if (record is { Unfinished: { Outcome: ScheduledJobOutcome.Running } slow, Details.NextOccurrence: { } next } && next < now)
            return $"The run for {slow.ScheduledTime:u} has not ended, and the one for {next:u} is overdue.";
        if (record.Paused)
            return null;

        ScheduledJobRun? last = JobRecord.LastResultOf(record.Runs);
        return last?.Outcome switch
        {
            ScheduledJobOutcome.Failed => $"The run for {last.ScheduledTime:u} failed.",
            ScheduledJobOutcome.Abandoned => Invariant($"The run for {last.ScheduledTime:u} was abandoned after {last.Attempt} attempts."),
            _ when record.Last - now > JobRules.Tolerance =>
                Invariant($"The last occurrence {record.Last:u} is in the future. Check the servers' clocks."),
            _ => now - record.Next > JobRules.Tolerance ? Invariant($"The run for {record.Next:u} is overdue.") : null,
        };
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        string[] problems = [.. from runner in runners let problem = runner.Diagnose() where problem is not null select $"{runner.Name}: {problem}"];
        return Task.FromResult(
            problems.Length > 0 ? new HealthCheckResult(context.Registration.FailureStatus, string.Join(' ', problems))
            : runners.Count == 0 ? new HealthCheckResult(context.Registration.FailureStatus, "The client has no scheduled jobs.")
            : HealthCheckResult.Healthy("No scheduled job has failed or is overdue."));
    }
}
