using System.Text.Json.Nodes;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>Combines the health checks. Each check has its own read, so that a slow or failed check does not hide the others.</summary>
internal sealed class OverviewView(ConnectionCheck connection, HealthChecks checks, BackgroundWork work)
{
    private const string Ensemble = "ensemble";

    private static readonly TimeSpan ReuseFor = TimeSpan.FromMilliseconds(800);
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(5);

    private readonly IdleCache<SharedRead> _reads = new(work, int.MaxValue);

    public async Task<JsonObject?> ReadAsync(ZnodePath root) => new()
    {
        ["areas"] = ViewJson.List(await Task.WhenAll(
            ReadAsync(Ensemble, ZnodePath.Root, (_, token) => checks.EnsembleAsync(token)),
            ReadAsync("locks", root, checks.LocksAsync),
            ReadAsync("elections", root, checks.ElectionsAsync),
            ReadAsync("partitions", root, checks.PartitionsAsync),
            ReadAsync("services", root, checks.ServicesAsync),
            ReadAsync("jobs", root, checks.JobsAsync),
            ReadAsync("queues", root, checks.QueuesAsync),
            ReadAsync("configuration", root, checks.ConfigurationAsync))),
    };

    /// <summary>
    /// Returns a check's result, unless it is stale and could falsely look healthy. While no server responds, only the result of
    /// the ensemble check is shown.
    /// </summary>
    private async Task<JsonObject> ReadAsync(string name, ZnodePath root, Func<ZnodePath, CancellationToken, Task<AreaHealth?>> check)
    {
        ReadResult? result = await _reads.GetOrAdd((name, root), idle => new(work, async token => (await check(root, token))?.ToJson(), ReuseFor, idle))
            .GetAsync();
        bool isCurrent = result?.Age < StaleAfter && (name == Ensemble || connection.FindProblem() is null);
        JsonObject area = isCurrent && result?.Json is { } json ? JsonNode.Parse(json)!.AsObject() : new AreaHealth("", [], IsChecked: false).ToJson();
        area["name"] = name;
        area["scanAge"] = result?.ScanAge.TotalMilliseconds;
        area["error"] ??= result?.Error;
        return area;
    }
}
