using System.Diagnostics;
using Coordination.Client;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>Reads the servers' status for the pages. It reuses their metrics briefly, because <c>mntr</c> makes a server measure its files.</summary>
internal sealed class EnsembleSampler(ICoordinationClient client)
{
    private static readonly TimeSpan ReuseFor = TimeSpan.FromSeconds(3);

    private volatile Sample? _latest;

    public static EnsembleStatusOptions Probe { get; } = new() { Timeout = TimeSpan.FromSeconds(2), IncludeDiagnostics = true };

    public async Task<EnsembleStatus> ReadAsync(CancellationToken cancellationToken)
    {
        if (_latest is { } known && Stopwatch.GetElapsedTime(known.TakenAt) < ReuseFor)
        {
            EnsembleStatus current = await client.GetEnsembleStatusAsync(Probe, cancellationToken);
            if (Roles(current).SequenceEqual(Roles(known.Status)))
                return current with { Servers = [.. current.Servers.Zip(known.Status.Servers, static (now, old) => now with { Metrics = old.Metrics })] };
        }

        EnsembleStatus status = await client.GetEnsembleStatusAsync(
            new() { Timeout = Probe.Timeout, IncludeMetrics = true, IncludeDiagnostics = true }, cancellationToken);

        // Without its problem, a failed request would look like an empty reply.
        _latest = ServerChecks.Unmeasured(status) is [] ? new(status, Stopwatch.GetTimestamp()) : null;
        return status;
    }

    private static IEnumerable<(string Address, ServerRole Role)> Roles(EnsembleStatus status) =>
        status.Servers.Select(static server => (server.Address, server.Role));

    private sealed record Sample(EnsembleStatus Status, long TakenAt);
}
