using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>The views of locks, elections and services. If the request has a path, the view shows that one recipe in full.</summary>
internal sealed class RecipeViews(RecipeScans scans)
{
    private const int ContendersInList = 3;
    private const int InstancesInList = 8;

    public async Task<JsonObject?> QueuesAsync(ViewRequest request, bool elections, CancellationToken cancellationToken)
    {
        if (await scans.QueuesAsync(request.App, cancellationToken) is not { } scan)
            return null;

        // The unfiltered list shows one line for each partitioner, so that its locks do not bury the others.
        bool isGrouped = !elections && request is { Path: null, Filter: "" };
        IEnumerable<LockDescription> queues = isGrouped ? scans.PlainLocksOf(scan) : scan.Items.Where(queue => scans.IsElection(queue) == elections);
        JsonObject list = request.Path is { } path
            ? request.PageOf([.. queues.Where(queue => queue.Path == path).SelectMany(static queue => queue.Contenders, static (queue, contender) => (queue, contender))])
                .ToJson(static entry => Describe(entry.queue, entry.contender))
            : request.PageOf([.. Sort(queues.Where(queue => Matches(request, queue)), request.Sort)]).ToJson(Describe);
        WorkReport work = scans.WorkOf(scan);
        return new()
        {
            ["scan"] = ViewJson.Progress(scan),
            ["list"] = list,
            ["failures"] = elections ? Failures(request, work) : [],
            ["deadlocks"] = elections ? [] : Deadlocks(request, scan.Items),
            ["partitioners"] = isGrouped ? Partitioners(work) : [],
        };
    }

    public async Task<JsonObject?> ServicesAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        if (await scans.ServicesAsync(request.App, cancellationToken) is not var (scan, searchStopped))
            return null;

        JsonObject list = request.Path is { } path
            ? request.PageOf([.. scan.Items.Where(service => service.Path == path).SelectMany(static service => service.Instances)]).ToJson(Describe)
            : request.PageOf([.. scan.Items.Where(service => request.Matches(service.Name))]).ToJson(Describe);
        return new()
        {
            ["scan"] = ViewJson.Progress(scan),
            ["root"] = scans.ServicesPathOf(request.App).Value,
            ["searchStopped"] = searchStopped,
            ["list"] = list,
        };
    }

    private static JsonArray Failures(ViewRequest request, WorkReport work) => ViewJson.List(
        from report in work.Failures
        where report.IsElection && (request.Path ?? report.Path) == report.Path && (request.Matches(report.Path.Value) || request.Matches(report.Instance))
        select new JsonObject
        {
            ["path"] = report.Path.Value,
            ["identity"] = ViewJson.Clip(report.Instance),
            ["exception"] = ViewJson.Clip(report.Failures[0].ExceptionType),
            ["since"] = report.Failures[0].Since.ToUnixTimeMilliseconds(),
        });

    private static JsonArray Deadlocks(ViewRequest request, IReadOnlyCollection<LockDescription> locks) =>
        ViewJson.List(DeadlockFindings.Of(locks, DateTimeOffset.UtcNow, request.Path).Select(static text => JsonValue.Create(text)));

    private static JsonArray Partitioners(WorkReport work) => ViewJson.List(work.Partitioners.Select(static one => new JsonObject
    {
        ["path"] = one.Path.Value,
        ["locks"] = one.Partitions.Count(static partition => partition.Lock is not null),
    }));

    /// <summary>Sorts locks in the requested order. Locks that compare equal stay in path order.</summary>
    private static IEnumerable<LockDescription> Sort(IEnumerable<LockDescription> queues, string order) => order switch
    {
        "waiters" => queues.OrderByDescending(static queue => queue.Waiters.Count()),
        "age" => queues.OrderBy(static queue => queue.Holders.FirstOrDefault() is { FencingToken: not 0 } holder ? holder.Since : DateTimeOffset.MaxValue),
        _ => queues,
    };

    private static bool Matches(ViewRequest request, LockDescription queue) => request.Matches(queue.Path.Value)
        || queue.Contenders.Any(contender =>
            request.Matches(contender.Identity) || request.Matches(contender.Application ?? "") || request.Matches(contender.Work?.ToString() ?? ""));

    private static JsonNode Describe(LockDescription queue) => new JsonObject
    {
        ["path"] = queue.Path.Value,
        ["kind"] = queue.Kind.ToString(),
        ["naming"] = queue.Naming.ToString(),
        ["holderCount"] = queue.Holders.Count(),
        ["waiterCount"] = queue.Waiters.Count(),
        ["holders"] = ViewJson.List(queue.Holders.Take(ContendersInList).Select(holder => Describe(queue, holder))),
        ["waiters"] = ViewJson.List(queue.Waiters.Take(ContendersInList).Select(waiter => Describe(queue, waiter))),
    };

    private static JsonObject Describe(LockDescription queue, LockContender contender) => new()
    {
        ["path"] = contender.Path.Value,
        ["identity"] = ViewJson.Clip(contender.Identity),
        ["application"] = contender.Application is { } application ? ViewJson.Clip(application) : null,
        ["work"] = contender.Work is { } work ? ViewJson.Clip(work.ToString()) : null,
        ["trace"] = contender.TraceId,
        ["isHolder"] = contender.IsHolder,
        ["isShared"] = contender.Mode == LockMode.Shared,
        ["canAsk"] = HolderActions.CanRequestRelease(queue, contender),
        ["canBreak"] = HolderActions.CanBreak(contender),
        ["isOverdue"] = contender.ExceededHoldTime is not null,
        ["isAsked"] = contender.IsReleaseRequested,
        ["session"] = contender.SessionId == 0 ? null : ViewJson.Hex(contender.SessionId),
        ["since"] = contender.Since.ToUnixTimeMilliseconds(),
        ["token"] = contender.FencingToken == 0 ? null : contender.FencingToken.ToString(CultureInfo.InvariantCulture),
    };

    private JsonNode Describe(ServiceDescription service) => new JsonObject
    {
        ["path"] = service.Path.Value,
        ["name"] = ViewJson.Clip(service.Name),
        ["isShared"] = scans.IsShared(service.Path),
        ["total"] = service.Instances.Count,
        ["available"] = service.Instances.Count(static instance => instance.IsAvailable),
        ["instances"] = ViewJson.List(service.Instances.Take(InstancesInList).Select(Describe)),
    };

    private JsonNode Describe(InstanceDescription entry) => new JsonObject
    {
        ["path"] = entry.Path.Value,
        ["isBrowsable"] = scans.IsBrowsable(entry.Path),
        ["id"] = ViewJson.Clip(entry.Instance.Id),
        ["process"] = ViewJson.Clip(entry.Instance.Process ?? ""),
        ["address"] = ViewJson.Clip(entry.Instance.Address ?? ""),
        ["port"] = entry.Instance.Port,
        ["sslPort"] = entry.Instance.SslPort,
        ["isAvailable"] = entry.IsAvailable,
        ["isEphemeral"] = entry.SessionId != 0,
        ["since"] = entry.Since.ToUnixTimeMilliseconds(),
    };
}
