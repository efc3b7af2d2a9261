using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Recognizes queues during a walk through the tree, so that the walk need not visit their items.</summary>
internal static class QueueSearch
{
    public const string NotListed = "An empty queue is listed only if it has had an item, and its parent is named 'queues'.";

    public static bool IsItem(string name) => QueueItemName.IsItem(QueueKind.Fifo, name) || QueueItemName.IsItem(QueueKind.Simple, name);

    /// <summary>Nothing marks a queue without items. Its znode has data, unlike the parents of its locks and attempt records.</summary>
    public static bool IsEmptyQueue(ZnodePath path, in ZnodeStat stat) =>
        stat is { NumChildren: 0, Cversion: not 0, DataLength: > 0 } && path is { IsRoot: false, Parent.Name: "queues" };

    /// <summary>Returns the queue whose attempt records a znode would hold, judging only by its name.</summary>
    public static ZnodePath? QueueOfAttempts(ZnodePath path) =>
        path.Value.EndsWith(AttemptRecord.DirectorySuffix, StringComparison.Ordinal)
        && ZnodePath.TryParse(path.Value[..^AttemptRecord.DirectorySuffix.Length], provider: null, out ZnodePath queue) ? queue : default(ZnodePath?);

    /// <summary>Determines whether a path that a user named is a queue. A queue without items also shows in its consumers' znodes.</summary>
    public static async Task<bool> IsQueueAsync(ICoordinationClient client, ZnodePath path, IReadOnlyList<string> children, CancellationToken cancellationToken) =>
        await client.StatOrZerosAsync(path, cancellationToken) is { } stat
        && (IsEmptyQueue(path, stat)
            || (await ExamineAsync(client, path, children, cancellationToken)).IsQueue
            || await client.StatOrZerosAsync(AttemptRecord.DefaultLocksOf(path), cancellationToken) is { Czxid: not 0 }
            || await client.StatOrZerosAsync(AttemptRecord.DirectoryOf(path), cancellationToken) is { Czxid: not 0 });

    /// <summary>Determines whether a znode is a queue, with at most two requests.</summary>
    /// <returns>The answer, and the children that are neither items nor attempt records.</returns>
    public static async Task<(bool IsQueue, IReadOnlyList<string> Others)> ExamineAsync(
        ICoordinationClient client, ZnodePath path, IReadOnlyList<string> children, CancellationToken cancellationToken)
    {
        if (QueueOfAttempts(path) is not null)
            children = [.. children.Where(static name => ConsumerKindNote.KindIn(name) is null && (AttemptRecord.ItemNameOf(name) is not { } item || !IsItem(item)))];
        if (children.LastOrDefault(IsItem) is not { } sample)
            return (false, children);

        // An item's lock has the item's name, and so can the parent of a mutex. Only a simple queue has items without data.
        bool isQueue = await client.StatOrZerosAsync(path / sample, cancellationToken) is { Czxid: not 0 } stat
            ? stat is { EphemeralOwner: 0, NumChildren: 0 } && (stat.DataLength > 0 || QueueItemName.IsItem(QueueKind.Simple, sample))
            : await client.StatOrZerosAsync(path, cancellationToken) is { DataLength: > 0 };
        return (isQueue, isQueue ? [.. children.Where(static name => !IsItem(name))] : children);
    }
}
