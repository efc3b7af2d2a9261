using Coordination.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Recipes;

/// <summary>Reports the work that keeps failing on this instance. It names no partition, because health endpoints are often public.</summary>
internal sealed class BackgroundWorkHealthCheck(ICoordinationClient client) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        string[] problems =
        [
            .. ClientState.Of(client).FailureTrackers.Select(static entry => entry.Key.Describe()).OfType<FailureRecord>()
                .Select(Describe).Order(StringComparer.Ordinal),
        ];
        return Task.FromResult(problems.Length > 0
            ? new HealthCheckResult(context.Registration.FailureStatus, string.Join(' ', problems))
            : HealthCheckResult.Healthy("No elected service or partition keeps failing on this instance."));
    }

    private static string Describe(FailureRecord record)
    {
        FailureEntry first = record.Failures[0];
        string scope = first.Name is FailureTracker.Term or FailureTracker.AllPartitions ? "" : Invariant($" in {record.Count} of its partitions");
        return Invariant($"{record.Path} has been failing{scope} since {first.Since:u} ({first.Exception}).");
    }
}
