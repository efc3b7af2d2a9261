using System.Text.Json.Nodes;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>The view of the queues. With a path, it lists that queue's items. An item's content is only in the view that names the item.</summary>
internal sealed class QueueViews(ApplicationScans applications)
{
    private const int RowsInList = 10;

    public async Task<JsonObject?> ReadAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        if (request.Path is { } path)
            return request.Item is { } name ? await ItemAsync(path, name, cancellationToken) : await QueueAsync(path, request, cancellationToken);
        if (await applications.FindQueuesAsync(request.App, cancellationToken) is not { } scan)
            return null;

        ListPage<ZnodePath> page = request.PageOf([.. scan.Items.Where(queue => request.Matches(queue.Value))]);
        List<QueueStatus> queues = await applications.Queues.ReadAsync(page.Items, failingOnly: false, cancellationToken);
        return new()
        {
            ["scan"] = ViewJson.Progress(scan),
            ["hint"] = QueueSearch.NotListed,
            ["list"] = page.ToJson(queues.Select(static queue => Describe(queue, new([.. queue.Failing.Take(RowsInList)], 1, queue.Failing.Count)))),
        };
    }

    private static JsonObject Describe(QueueStatus queue, ListPage<QueueItemStatus> rows) => new()
    {
        ["path"] = queue.Path.Value,
        ["isRead"] = queue.Problem is null,
        ["gap"] = QueueFindings.Gap(queue),
        ["depth"] = queue.Names.Count,
        ["oldest"] = queue.Oldest?.ToUnixTimeMilliseconds(),
        ["inWork"] = queue.InWork.Count,
        ["failing"] = queue.Failing.Count,
        ["rows"] = rows.ToJson(Describe),
    };

    private static JsonObject Describe(QueueItemStatus item) => new()
    {
        ["path"] = item.Path.Value,
        ["name"] = item.Path.Name,
        ["created"] = ViewJson.Hex(item.Stat.Czxid),
        ["put"] = item.Created?.ToUnixTimeMilliseconds(),
        ["consumer"] = item.Consumer,
        ["attempts"] = item.Attempts,
        ["crashes"] = item.Record?.Crashes ?? 0,
        ["exception"] = item.Record?.Exception,
        ["keepsFailing"] = item.KeepsFailing,
        ["isParked"] = item.IsParked,
        ["isRetried"] = item.Record is { RetryNow: true },
        ["delayedUntil"] = item.DelayedUntil?.ToUnixTimeMilliseconds(),
        ["warning"] = QueueActions.DeleteWarning(item),
    };

    private async Task<JsonObject> QueueAsync(ZnodePath path, ViewRequest request, CancellationToken cancellationToken)
    {
        QueueStatus queue = (await applications.Queues.ReadAsync([path], failingOnly: false, cancellationToken))[0];
        if (queue.Problem is null && !await QueueSearch.IsQueueAsync(applications.Queues.Client, path, queue.Names, cancellationToken))
            return new() { ["isNoQueue"] = true, ["exists"] = await applications.Queues.Client.StatOrZerosAsync(path, cancellationToken) is not null };

        ListPage<string> page = request.PageOf(
            [.. queue.Failing.Select(static item => item.Path.Name).Concat(queue.InWork).Union(queue.Names, StringComparer.Ordinal).Where(request.Matches)]);
        return Describe(queue, new(await applications.Queues.ReadItemsAsync(path, page.Items, cancellationToken), page.Number, page.Total));
    }

    private async Task<JsonObject> ItemAsync(ZnodePath queue, string name, CancellationToken cancellationToken)
    {
        ZnodePath path = ViewRequest.ParsePath($"{queue.Value.TrimEnd('/')}/{name}");
        if (await applications.Queues.ReadItemAsync(path, cancellationToken) is not { } item)
            return [];

        JsonObject view = Describe(item);
        if (item.Created is not null && await applications.Queues.Client.TryGetAsync(path, cancellationToken) is { } znode)
        {
            IReadOnlyList<ReadOnlyMemory<byte>> elements = QueueSurvey.Unwrap(znode) ?? [znode.Data];
            view["total"] = elements.Count;
            view["elements"] = ViewJson.List(elements.Take(RowsInList).Select(static data => StoredValue.From(data).Text is { } text
                ? new JsonObject { ["text"] = text }
                : new JsonObject { ["hex"] = StoredValue.HexDump(data.Span) }));
        }

        return view;
    }
}
