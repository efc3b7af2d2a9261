using System.Text.Json.Nodes;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>The scans for chroots, which the application selector, the jobs, the queues and the rollout status share.</summary>
internal sealed class ApplicationScans(ZnodeReader reader, BackgroundWork work, CoordinationDashboardOptions options)
{
    /// <summary>How many applications can be viewed at the same time before their scans replace each other.</summary>
    public const int MaxViewed = 32;

    private readonly IdleCache<ApplicationScan> _scans = new(work, MaxViewed);

    public QueueSurvey Queues { get; } = new(reader.Client)
    {
        ListAsync = async (path, token) => await reader.StatAsync(path, token) is not { } znode ? []
            : await reader.ListAsync(path, znode.Stat.NumChildren, token)
                ?? throw new InvalidDataException(OneLine($"The dashboard may not list {path}, or the list may exceed the client's MaxReplySize.")),
    };

    public ApplicationScan Under(ZnodePath root) =>
        _scans.GetOrAdd(root, idle => (ApplicationScan)new ApplicationScan(reader, root, options).Start(work, idle));

    /// <returns>The jobs and the state of the scan that found them, or null if there is no result yet.</returns>
    public async Task<(JobList List, ScanState<ZnodePath> Scan)?> JobsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        await reader.RequireRootAsync(root, cancellationToken);
        ApplicationScan scan = Under(root);
        return await scan.GetAsync(cancellationToken) is { } state
            ? (await JobList.ReadAsync(reader.Client, scan.JobParents, cancellationToken), state)
            : null;
    }

    /// <returns>The paths of the queues, or null if there is no result yet.</returns>
    public async Task<ScanState<ZnodePath>?> FindQueuesAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        await reader.RequireRootAsync(root, cancellationToken);
        ApplicationScan scan = Under(root);
        return await scan.GetAsync(cancellationToken) is { } state ? state with { Items = scan.Queues } : null;
    }

    /// <summary>Builds the view that fills the application selector, and lists the configuration roots that instances report.</summary>
    public async Task<JsonObject?> ListAsync(CancellationToken cancellationToken)
    {
        ApplicationScan scan = Under(ZnodePath.Root);
        return await scan.GetAsync(cancellationToken) is not { } state ? null : new()
        {
            ["scan"] = ViewJson.Progress(state),
            ["roots"] = ViewJson.List((await RootStatus.FindRootsAsync(reader.Client, state.Items, cancellationToken))
                .Select(static root => (JsonNode)root.Value)),
            ["items"] = ViewJson.List(state.Items.Remove(ZnodePath.Root)
                .Select(chroot => new JsonObject { ["root"] = chroot.Value, ["name"] = ViewJson.Clip(scan.NameOf(chroot)) })),
        };
    }
}
