using System.Globalization;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Reads queues and their items for the tool and the dashboard. The number of requests does not depend on a queue's depth.</summary>
internal sealed class QueueSurvey(ICoordinationClient client)
{
    public const int MaxRecords = 200;

    private const int MaxConsumerBytes = 512;
    private const int QueuesInFlight = 8;

    public ICoordinationClient Client => client;

    /// <summary>The lock path of the items whose record names none, or null for the default. Curator's consumers write no records.</summary>
    public ZnodePath? LockPath { get; init; }

    /// <summary>Lists a znode's children. It throws <see cref="InvalidDataException"/> to refuse a list.</summary>
    public Func<ZnodePath, CancellationToken, ValueTask<IReadOnlyList<string>>> ListAsync { get; init; } = client.NamesAsync;

    /// <summary>Returns the elements that an item's envelope holds, or null if the znode is no item or has no envelope.</summary>
    public static IReadOnlyList<ReadOnlyMemory<byte>>? Unwrap(Znode znode)
    {
        try
        {
            return QueueItemName.IsItem(QueueKind.Fifo, znode.Path.Name) ? QueueEnvelope.Unwrap(znode) : null;
        }
        catch (UnreadableValueException)
        {
            return null;
        }
    }

    /// <summary>Reads queues. With <paramref name="failingOnly"/>, it does not list their items.</summary>
    public async Task<List<QueueStatus>> ReadAsync(IEnumerable<ZnodePath> queues, bool failingOnly, CancellationToken cancellationToken)
    {
        List<QueueStatus> all = [];
        foreach (ZnodePath[] batch in queues.Chunk(QueuesInFlight))
            all.AddRange(await Task.WhenAll(batch.Select(queue => ReadQueueAsync(queue, failingOnly, cancellationToken))));
        return all;
    }

    /// <summary>Reads the state of a queue's items, without their data. It leaves out those that are gone.</summary>
    public async Task<QueueItemStatus[]> ReadItemsAsync(ZnodePath queue, IEnumerable<string> names, CancellationToken cancellationToken) =>
        [.. (await Task.WhenAll(names.Select(name => ReadItemAsync(queue / name, cancellationToken)))).OfType<QueueItemStatus>()];

    /// <summary>Returns null if the znode is missing or is no item.</summary>
    public async Task<QueueItemStatus?> ReadItemAsync(ZnodePath path, CancellationToken cancellationToken) =>
        QueueSearch.IsItem(path.Name) && await client.StatOrZerosAsync(path, cancellationToken) is { EphemeralOwner: 0 } stat
            ? await ReadAttemptsAsync(path, stat, cancellationToken)
            : null;

    /// <summary>Reads the lock and the record of an item, which need not exist any more.</summary>
    public async Task<QueueItemStatus> ReadAttemptsAsync(ZnodePath path, ZnodeStat stat, CancellationToken cancellationToken)
    {
        ZnodePath itemLock = LocksOf(path.Parent) / path.Name;
        while (true)
        {
            (Znode? stored, Znode? held) = await ReadTogetherAsync(AttemptRecord.PathOf(path), itemLock, cancellationToken);
            var item = new QueueItemStatus(path, stat, itemLock, held is null ? null : ConsumerOf(held));
            if (stored is null || AttemptRecord.IsStale(stored.Stat, stat) || AttemptRecord.Read(stored.Data.Span) is not { } record)
                return item;

            if (record.LockPath is { } relative && AttemptRecord.Resolve(path.Parent, relative) is { } other && other != itemLock.Parent)
            {
                itemLock = other / path.Name;
                continue;
            }

            return item with
            {
                Record = held is null ? record.AfterCrash() : record,
                FirstAttempt = DateTimeOffset.FromUnixTimeMilliseconds(stored.Stat.Ctime),
                DelayedUntil = record.DelayedUntil(stored.Stat),
            };
        }
    }

    /// <summary>This library stores the process and then a unique ID in a lock. Curator stores an address.</summary>
    private static string ConsumerOf(Znode itemLock)
    {
        string text = Encoding.UTF8.GetString(itemLock.Data.Span[..Math.Min(itemLock.Data.Length, MaxConsumerBytes)]);
        int space = text.LastIndexOf(' ');
        return space > 0 && Guid.TryParse(text.AsSpan(space + 1), CultureInfo.InvariantCulture, out _) ? text[..space]
            : text.Length > 0 ? text : $"session 0x{itemLock.Stat.EphemeralOwner:x}";
    }

    private ZnodePath LocksOf(ZnodePath queue) => LockPath ?? AttemptRecord.DefaultLocksOf(queue);

    private async Task<QueueStatus> ReadQueueAsync(ZnodePath queue, bool failingOnly, CancellationToken cancellationToken)
    {
        try
        {
            // Read the records of unlocked items first, because most items in work are healthy.
            HashSet<string> locked = new(await ListAsync(LocksOf(queue), cancellationToken), StringComparer.Ordinal);
            IReadOnlyList<string> children = await ListAsync(AttemptRecord.DirectoryOf(queue), cancellationToken);
            string[] recorded = [.. children.Select(AttemptRecord.ItemNameOf).OfType<string>()];
            QueueItemStatus[] tried = await ReadItemsAsync(queue, recorded.OrderBy(locked.Contains).Take(MaxRecords), cancellationToken);
            var status = new QueueStatus(
                queue, [.. tried.Where(static item => item.Attempts > 0).OrderByDescending(static item => item.Attempts)], Math.Max(0, recorded.Length - MaxRecords))
            {
                Handlers = [.. tried.Select(static item => item.Handler).OfType<string>().Distinct(StringComparer.Ordinal)],
                OfOtherKind = await FindOtherKindsAsync(queue, children, cancellationToken),
            };
            if (failingOnly)
                return status;

            foreach (ZnodePath other in tried.Select(static item => item.Lock.Parent).Except([LocksOf(queue)]))
                locked.UnionWith(await ListAsync(other, cancellationToken));
            string[] names = [.. (await ListAsync(queue, cancellationToken)).Where(QueueSearch.IsItem)
                .OrderBy(QueueItemName.SequenceOf)];

            // Consumers may have completed the first items since the listing, so go on in growing steps.
            ZnodeStat? oldest = null;
            for (int i = 0; oldest is not { Czxid: not 0 } && i < names.Length; i = (2 * i) + 1)
                oldest = await client.StatOrZerosAsync(queue / names[i], cancellationToken);
            return status with
            {
                Names = names,
                InWork = Array.FindAll(names, locked.Contains),
                Oldest = oldest is { Czxid: not 0 } stat ? DateTimeOffset.FromUnixTimeMilliseconds(stat.Ctime) : null,
            };
        }
        catch (Exception e) when (e is AccessDeniedException or InvalidDataException)
        {
            return new(queue, [], 0) { Problem = e.Message };
        }
    }

    /// <param name="children">The children of the records' directory. The queue is listed only if a consumer has left a note there.</param>
    private async Task<(QueueKind, string[])[]> FindOtherKindsAsync(ZnodePath queue, IReadOnlyList<string> children, CancellationToken cancellationToken)
    {
        QueueKind[] kinds = [.. children.Select(ConsumerKindNote.KindIn).OfType<QueueKind>().Distinct()];
        IReadOnlyList<string> names = kinds.Length == 0 ? [] : await ListAsync(queue, cancellationToken);
        return [.. kinds.Select(kind => (kind, Left: names.Where(name => QueueItemName.IsOfOtherKind(kind, name)).Order(StringComparer.Ordinal).ToArray()))
            .Where(static found => found.Left.Length > 0)];
    }

    /// <summary>One atomic read, because an attempt that ends between two reads would look like a crash.</summary>
    private async Task<(Znode? Record, Znode? Lock)> ReadTogetherAsync(ZnodePath record, ZnodePath itemLock, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<Znode?> both = await client.GetManyAsync([record, itemLock], cancellationToken);
            return (both[0], both[1]);
        }
        catch (AccessDeniedException)
        {
            // Consumers also work without a record that they may not read.
            return (null, await client.TryGetAsync(itemLock, cancellationToken));
        }
    }
}
