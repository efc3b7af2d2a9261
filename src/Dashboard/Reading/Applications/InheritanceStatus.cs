using System.Diagnostics;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>Finds the servers that do not confirm that they enforce inherited ACLs. That changes only with a restart, so it is cached.</summary>
internal sealed class InheritanceStatus(ICoordinationClient client)
{
    private static readonly TimeSpan ReuseFor = TimeSpan.FromSeconds(15);

    private volatile Sample? _latest;

    public async Task<Sample> GetAsync(CancellationToken cancellationToken)
    {
        if (_latest is { } known && known.Connection == client.Session && Stopwatch.GetElapsedTime(known.TakenAt) < ReuseFor)
            return known;

        EnsembleStatus status = await client.GetEnsembleStatusAsync(
            new() { Timeout = EnsembleSampler.Probe.Timeout, IncludeMetrics = true }, cancellationToken);
        string[] unanswered = [.. from server in status.Servers where (server.Problem ?? server.MetricsProblem) is not null select server.Address];
        return _latest = new(ServerChecks.NotConfirming(status, AclTree.IsInheritedOn), unanswered, Stopwatch.GetTimestamp(), client.Session);
    }

    /// <summary>The servers that answered without confirming, and those that did not answer.</summary>
    public sealed record Sample(string[] NotEnforcing, string[] Unanswered, long TakenAt, SessionInfo Connection);
}
