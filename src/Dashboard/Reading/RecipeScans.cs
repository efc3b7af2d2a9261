using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>The scans for locks, elections and services, which their pages share with the overview.</summary>
internal sealed class RecipeScans(ZnodeReader reader, BackgroundWork work, CoordinationDashboardOptions options)
{
    private const int MaxIdentityBytes = 4 * 1024;
    private const int MaxInstanceBytes = 64 * 1024;

    private readonly ZnodePath[] _electionPaths = [.. options.ElectionPaths.Select(static path => new ZnodePath(path))];
    private readonly IdleCache<Scan<LockDescription>> _queues = new(work, capacity: 1);
    private readonly IdleCache<Scan<ServiceDescription>> _services = new(work, capacity: 1);
    private readonly IdleCache<Scan<ServiceDescription>> _otherServices = new(work, capacity: 1);

    public ZnodePath ServicesPath { get; } = options.ServicesPath;

    public bool IsElection(LockDescription queue) =>
        queue.Kind == RecipeKind.Election || (queue.Kind == RecipeKind.Mutex && Array.Exists(_electionPaths, queue.Path.IsAtOrBelow));

    /// <returns>The locks and elections, or null if there is no result yet.</returns>
    public Task<ScanState<LockDescription>?> QueuesAsync(CancellationToken cancellationToken) =>
        ConfirmedAsync(_queues.GetOrAdd(ZnodePath.Root, ScanQueues), cancellationToken);

    /// <returns>The services, and whether the search outside the services path hit its limit. Null if there is no result yet.</returns>
    public async Task<(ScanState<ServiceDescription> Scan, bool SearchStopped)?> ServicesAsync(CancellationToken cancellationToken)
    {
        if (await Task.WhenAll(
            ConfirmedAsync(_services.GetOrAdd(ServicesPath, ScanServices), cancellationToken),
            _otherServices.GetOrAdd(ZnodePath.Root, SearchServices).GetAsync(cancellationToken)) is not [{ } main, var search])
        {
            return null;
        }

        // Take the larger of the two counts instead of their sum, because the tree-wide search also visits the services path.
        ScanState<ServiceDescription> scan = search is null ? main with { IsComplete = false } : main with
        {
            Items = main.Items.Union(search.Items),
            Visited = Math.Max(main.Visited, search.Visited),
            Skipped = Math.Max(main.Skipped, search.Skipped),
            IsComplete = main.IsComplete && search.IsComplete,
        };
        return (scan, search?.IsTruncated == true);
    }

    private static RecipeIndex<ServiceDescription> NewServiceIndex() =>
        new(static report => report.Services, static (a, b) => a.Path.CompareTo(b.Path));

    /// <summary>
    /// Returns a scan's state only after a round trip to the server. A hung server sends no events, so without the round trip an outdated
    /// view would look current.
    /// </summary>
    private async Task<ScanState<T>?> ConfirmedAsync<T>(Scan<T> scan, CancellationToken cancellationToken)
    {
        await reader.StatAsync(ZnodePath.Root, cancellationToken);
        return await scan.GetAsync(cancellationToken);
    }

    private Scan<LockDescription> ScanQueues(CancellationToken idle)
    {
        var index = new RecipeIndex<LockDescription>(
            static report => report.Locks.Concat(report.Elections),
            static (a, b) => (a.Path, a.Kind, a.Naming).CompareTo((b.Path, b.Kind, b.Naming)));
        return new RecipeScan<LockDescription>(reader, ZnodePath.Root, index, RecipeInspector.IsRelevant, MaxIdentityBytes).Start(work, idle);
    }

    private Scan<ServiceDescription> ScanServices(CancellationToken idle) =>
        new RecipeScan<ServiceDescription>(reader, ServicesPath, NewServiceIndex(), static _ => true, MaxInstanceBytes).Start(work, idle);

    private Scan<ServiceDescription> SearchServices(CancellationToken idle) =>
        new RecipeScan<ServiceDescription>(reader, ZnodePath.Root, NewServiceIndex(), MayBeOtherInstance, MaxInstanceBytes)
        {
            Limit = options.ServiceSearchLimit,
        }.Start(work, idle);

    /// <summary>Whether a znode outside the services path may be a service instance, judging only by its path and stat.</summary>
    private bool MayBeOtherInstance(Znode znode) => !znode.Path.IsAtOrBelow(ServicesPath)
        && (znode.Path.Value.Contains("/services/", StringComparison.Ordinal)
            || ((znode.Stat == default || znode.Stat.EphemeralOwner != 0) && !RecipeInspector.IsRelevant(znode)));
}
