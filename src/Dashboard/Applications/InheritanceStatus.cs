using System.Diagnostics;
using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Dashboard;

/// <summary>Finds the servers that do not confirm that they enforce inherited ACLs. That changes only with a restart, so it is cached.</summary>
internal sealed class InheritanceStatus(ICoordinationClient client)
{
    private static readonly TimeSpan ReuseFor = TimeSpan.FromSeconds(15);

    private volatile Sample? _latest;

    public async Task<string[]> NotEnforcingAsync(CancellationToken cancellationToken)
    {
        if (_latest is { } known && Stopwatch.GetElapsedTime(known.TakenAt) < ReuseFor)
            return known.Servers;

        EnsembleStatus status = await client.GetEnsembleStatusAsync(
            new() { Timeout = EnsembleView.Probe.Timeout, IncludeMetrics = true }, cancellationToken);

        // A server that is down exposes nothing. If none answers, however, nothing is confirmed.
        EnsembleServer[] serving = [.. status.Servers.Where(static server => server.Problem is null)];
        if (serving.Length == 0)
            return [.. status.Servers.Select(static server => server.Address)];

        string[] servers = [.. serving.Where(static server => !AclTree.IsInheritedOn(server)).Select(static server => server.Address)];
        _latest = new(servers, Stopwatch.GetTimestamp());
        return servers;
    }

    private sealed record Sample(string[] Servers, long TakenAt);
}
