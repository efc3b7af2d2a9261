using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>The locks, elections and services. With a path, a view lists all contenders or instances of that one recipe.</summary>
internal sealed class RecipeViews(ZnodeReader reader, BackgroundWork work, CoordinationDashboardOptions options)
{
    private const int MaxIdentityBytes = 4 * 1024;
    private const int MaxInstanceBytes = 64 * 1024;
    private const int ContendersInList = 3;
    private const int InstancesInList = 8;

    private readonly ZnodePath[] _electionPaths = [.. options.ElectionPaths.Select(static path => new ZnodePath(path))];
    private readonly ZnodePath _servicesPath = options.ServicesPath;
    private readonly IdleCache<Scan<LockDescription>> _queues = new(work, capacity: 1);
    private readonly IdleCache<Scan<ServiceDescription>> _services = new(work, capacity: 1);
    private readonly IdleCache<Scan<ServiceDescription>> _otherServices = new(work, capacity: 1);

    public async Task<JsonObject?> QueuesAsync(ViewRequest request, bool elections, CancellationToken cancellationToken)
    {
        if (await ConfirmedAsync(_queues.GetOrAdd(ZnodePath.Root, ScanQueues), cancellationToken) is not { } scan)
            return null;

        IEnumerable<LockDescription> queues = scan.Items.Where(queue => IsElection(queue) == elections);
        JsonObject list = request.Path is { } path
            ? request.PageOf([.. queues.Where(queue => queue.Path == path).SelectMany(static queue => queue.Contenders)]).ToJson(Describe)
            : request.PageOf([.. queues.Where(queue => Matches(request, queue))]).ToJson(Describe);
        return new() { ["scan"] = ViewJson.Progress(scan), ["list"] = list };
    }

    public async Task<JsonObject?> ServicesAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        if (await Task.WhenAll(
            ConfirmedAsync(_services.GetOrAdd(_servicesPath, ScanServices), cancellationToken),
            _otherServices.GetOrAdd(ZnodePath.Root, SearchServices).GetAsync(cancellationToken)) is not [{ } main, var search])
        {
            return null;
        }

        // The search also visits the services path, so the counts overlap.
        ScanState<ServiceDescription> scan = search is null ? main with { IsComplete = false } : main with
        {
            Items = main.Items.Union(search.Items),
            Visited = Math.Max(main.Visited, search.Visited),
            Skipped = Math.Max(main.Skipped, search.Skipped),
            IsComplete = main.IsComplete && search.IsComplete,
        };
        JsonObject list = request.Path is { } path
            ? request.PageOf([.. scan.Items.Where(service => service.Path == path).SelectMany(static service => service.Instances)]).ToJson(Describe)
            : request.PageOf([.. scan.Items.Where(service => request.Matches(service.Name))]).ToJson(Describe);
        return new()
        {
            ["scan"] = ViewJson.Progress(scan),
            ["root"] = _servicesPath.Value,
            ["searchStopped"] = search?.IsTruncated == true,
            ["list"] = list,
        };
    }

    private static bool Matches(ViewRequest request, LockDescription queue) =>
        request.Matches(queue.Path.Value) || queue.Contenders.Any(contender => request.Matches(contender.Identity));

    private static JsonNode Describe(LockDescription queue) => new JsonObject
    {
        ["path"] = queue.Path.Value,
        ["kind"] = queue.Kind.ToString(),
        ["naming"] = queue.Naming.ToString(),
        ["holderCount"] = queue.Holders.Count(),
        ["waiterCount"] = queue.Waiters.Count(),
        ["holders"] = ViewJson.List(queue.Holders.Take(ContendersInList).Select(Describe)),
        ["waiters"] = ViewJson.List(queue.Waiters.Take(ContendersInList).Select(Describe)),
    };

    private static JsonNode Describe(LockContender contender) => new JsonObject
    {
        ["path"] = contender.Path.Value,
        ["identity"] = ViewJson.Clip(contender.Identity),
        ["isHolder"] = contender.IsHolder,
        ["isShared"] = contender.Mode == LockMode.Shared,
        ["session"] = contender.SessionId == 0 ? null : ViewJson.Hex(contender.SessionId),
        ["since"] = contender.Since.ToUnixTimeMilliseconds(),
        ["token"] = contender.FencingToken == 0 ? null : contender.FencingToken.ToString(CultureInfo.InvariantCulture),
    };

    private static JsonNode Describe(ServiceDescription service) => new JsonObject
    {
        ["path"] = service.Path.Value,
        ["name"] = ViewJson.Clip(service.Name),
        ["total"] = service.Instances.Count,
        ["available"] = service.Instances.Count(static instance => instance.IsAvailable),
        ["instances"] = ViewJson.List(service.Instances.Take(InstancesInList).Select(Describe)),
    };

    private static JsonNode Describe(InstanceDescription entry) => new JsonObject
    {
        ["path"] = entry.Path.Value,
        ["id"] = ViewJson.Clip(entry.Instance.Id),
        ["address"] = ViewJson.Clip(entry.Instance.Address ?? ""),
        ["port"] = entry.Instance.Port,
        ["sslPort"] = entry.Instance.SslPort,
        ["isAvailable"] = entry.IsAvailable,
        ["isEphemeral"] = entry.SessionId != 0,
        ["since"] = entry.Since.ToUnixTimeMilliseconds(),
    };

    private static RecipeIndex<ServiceDescription> NewServiceIndex() =>
        new(static report => report.Services, static (a, b) => a.Path.CompareTo(b.Path));

    /// <summary>A server that hangs sends no events. The round trip makes the view age, so that viewers see that it is stale.</summary>
    private async Task<ScanState<T>?> ConfirmedAsync<T>(Scan<T> scan, CancellationToken cancellationToken)
    {
        await reader.StatAsync(ZnodePath.Root, cancellationToken);
        return await scan.GetAsync(cancellationToken);
    }

    private bool IsElection(LockDescription queue) =>
        queue.Kind == RecipeKind.Election || (queue.Kind == RecipeKind.Mutex && Array.Exists(_electionPaths, queue.Path.IsAtOrBelow));

    private Scan<LockDescription> ScanQueues(CancellationToken idle)
    {
        var index = new RecipeIndex<LockDescription>(
            static report => report.Locks.Concat(report.Elections),
            static (a, b) => (a.Path, a.Kind, a.Naming).CompareTo((b.Path, b.Kind, b.Naming)));
        return new RecipeScan<LockDescription>(reader, ZnodePath.Root, index, RecipeInspector.IsRelevant, MaxIdentityBytes).Start(work, idle);
    }

    private Scan<ServiceDescription> ScanServices(CancellationToken idle) =>
        new RecipeScan<ServiceDescription>(reader, _servicesPath, NewServiceIndex(), static _ => true, MaxInstanceBytes).Start(work, idle);

    private Scan<ServiceDescription> SearchServices(CancellationToken idle) =>
        new RecipeScan<ServiceDescription>(reader, ZnodePath.Root, NewServiceIndex(), MayBeOtherInstance, MaxInstanceBytes)
        {
            Limit = options.ServiceSearchLimit,
        }.Start(work, idle);

    /// <summary>Keeps the search from reading every value in the tree. Without its data, only a znode of a lock or an election is relevant.</summary>
    private bool MayBeOtherInstance(Znode znode) => !znode.Path.IsAtOrBelow(_servicesPath)
        && (znode.Path.Value.Contains("/services/", StringComparison.Ordinal)
            || ((znode.Stat == default || znode.Stat.EphemeralOwner != 0) && !RecipeInspector.IsRelevant(znode)));
}
