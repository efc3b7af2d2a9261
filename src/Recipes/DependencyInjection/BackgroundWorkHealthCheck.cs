using Coordination.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Recipes;

/// <summary>Reports the work that keeps failing on this instance. It names no partition, because health endpoints are often public.</summary>
internal sealed class BackgroundWorkHealthCheck(ICoordinationClient client, IReadOnlyList<JobRunner> jobs) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        string[] problems =
        [
            .. FailureTracker.OfClient(client).Select(static entry => entry.Key.Describe()).OfType<FailureRecord>()
                .Select(Describe).Order(StringComparer.Ordinal),
        ];
        string[] failingJobs = [.. jobs.Select(static job => job.DescribeFailure()).OfType<string>()];
        if (problems.Length + failingJobs.Length == 0)
            return Task.FromResult(HealthCheckResult.Healthy("No elected service, partition or job keeps failing on this instance."));

        // An application may have chosen Unhealthy for its other work before this check included jobs.
        HealthStatus status = context.Registration.FailureStatus;
        if (problems.Length == 0 && status == HealthStatus.Unhealthy)
            status = HealthStatus.Degraded;
        return Task.FromResult(new HealthCheckResult(status, string.Join(' ', problems.Concat(failingJobs))));
    }

    private static string Describe(FailureRecord record)
    {
        FailureEntry first = record.Failures[0];
        string scope = first.Name is FailureTracker.Term or FailureTracker.AllPartitions ? "" : Invariant($" in {record.Count} of its partitions");
        return Invariant($"{record.Path} has been failing{scope} since {first.Since:u} ({first.Exception}).");
    }
}
