using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Reads only the znodes that changed.</summary>
/// <remarks>
/// The server sends a watch event before any response that shows the change. So if no event arrives during a round of reads, the results
/// form a consistent snapshot. A znode that keeps changing would cause an event in every round, so znodes that change after being read are
/// read again together in one atomic request. Further events for those znodes can wait, because the results already match the server's
/// state at the moment of that request.
/// </remarks>
/// <param name="roots">The roots. Their subtrees must not overlap.</param>
/// <param name="tracker">Reports which znodes under the roots have changed. The reader disposes it.</param>
/// <param name="copy">What earlier readers of the same roots have read. This reader keeps it up to date.</param>
internal sealed class IncrementalSubtreeReader(
    ICoordinationClient client, IReadOnlyList<ZnodePath> roots, IZnodeChangeTracker tracker, SubtreeCopy? copy = null,
    Func<ZnodePath, CancellationToken, ValueTask>? sync = null) : ISubtreeReader
{
    private const int MaxInFlight = 256;

    /// <summary>The size limit of one atomic read. It keeps the request and response well below the default packet size limits.</summary>
    private const int MaxAtomicBytes = 512 * 1024;
    private const int BytesPerZnode = 100;

    private readonly HashSet<ZnodePath> _pending = [];
    private Dictionary<ZnodePath, Znode?> _read = [];
    private bool _hasReadAll;
    private bool _isComplete;

    public bool IsBroken { get; private set; }

    public bool HasPending => _pending.Count > 0;

    public int MaxPasses => 1000;

    public void Dispose() => tracker.Dispose();

    public bool CollectChanges()
    {
        int before = _pending.Count;
        if (tracker.TakeChanges() is { } paths)
            _pending.UnionWith(paths.Select(RolloutPaths.AffectedBy).OfType<ZnodePath>());
        else
            IsBroken = true;
        return _pending.Count > before;
    }

    public async Task<SubtreeChanges?> TryReadAsync(bool everything, CancellationToken cancellationToken)
    {
        CollectChanges();
        if (everything)
            copy?.Clear();
        if (!IsBroken && (everything || !_hasReadAll))
            await ReadAllAsync(cancellationToken);

        HashSet<ZnodePath> busy = [];
        for (int pass = 0; !IsBroken && !_pending.IsSubsetOf(busy); pass++)
        {
            if (pass == MaxPasses)
                return null;

            busy.UnionWith(_pending.Where(_read.ContainsKey));
            if (busy.Count > 1 && busy.Sum(SizeOf) > MaxAtomicBytes)
                busy.Clear();
            ZnodePath[] others = [.. _pending.Except(busy)];
            _pending.Clear();
            await ReadEachAsync(others, cancellationToken);
            if (busy.ToArray() is [_, ..] together)
                Store(together, await client.GetManyAsync(together, cancellationToken));
            CollectChanges();
        }

        if (IsBroken)
            return null;

        var changes = new SubtreeChanges(_read, _isComplete);
        (_read, _isComplete) = ([], false);
        copy?.Apply(changes, tracker);
        return changes;
    }

    private long SizeOf(ZnodePath path) => BytesPerZnode + path.Value.Length + (_read[path]?.Data.Length ?? 0);

    /// <summary>Reads every znode. The traversal is not atomic, so any znode that changes during it is tracked and read again.</summary>
    private async Task ReadAllAsync(CancellationToken cancellationToken)
    {
        // Sync first, so that a lagging follower does not return old values.
        await (sync ?? client.SyncAsync)(roots[0], cancellationToken);
        CollectChanges();
        _pending.Clear();
        (_read, _isComplete, _hasReadAll) = ([], true, true);
        IReadOnlyDictionary<ZnodePath, Znode> unchanged = await (copy ?? new()).FindUnchangedAsync(tracker, cancellationToken);
        ILookup<ZnodePath, ZnodePath> children = unchanged.Keys.Where(static path => !path.IsRoot).ToLookup(static path => path.Parent);
        for (ZnodePath[] level = [.. roots]; level.Length > 0;)
        {
            if (SubtreeSnapshot.SizeError(_read.Count + level.Length, roots[0]) is { } tooLarge)
                throw tooLarge;

            foreach (ZnodePath path in level.Where(unchanged.ContainsKey))
                _read[path] = unchanged[path];
            await ReadEachAsync([.. level.Where(path => !unchanged.ContainsKey(path))], cancellationToken);
            List<ZnodePath> next = [];
            foreach (ZnodePath[] parents in level.Where(path => _read[path] is { Stat.NumChildren: > 0 }).Chunk(MaxInFlight))
            {
                ZnodePath[][] lists = await Task.WhenAll(parents.Select(ChildrenAsync));
                next.AddRange(lists.SelectMany(static list => list).Where(static path => !RolloutPaths.IsReserved(path)));
            }

            level = [.. next];
        }

        CollectChanges();

        Task<ZnodePath[]> ChildrenAsync(ZnodePath parent) => unchanged.GetValueOrDefault(parent)?.Stat.NumChildren == children[parent].Count()
            ? Task.FromResult(children[parent].ToArray())
            : ListAsync(parent, cancellationToken);
    }

    private async Task ReadEachAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        foreach (ZnodePath[] group in paths.Chunk(MaxInFlight))
            Store(group, await Task.WhenAll(group.Select(path => client.TryGetAsync(path, cancellationToken).AsTask())));
    }

    private void Store(ZnodePath[] paths, IReadOnlyList<Znode?> znodes)
    {
        for (int i = 0; i < paths.Length; i++)
            _read[paths[i]] = znodes[i];

        // Also read the parent of each deleted znode, because the zxid of a delete is recorded only in the parent's stat.
        _pending.UnionWith(paths.Where((path, i) => znodes[i] is null && !roots.Contains(path)).Select(static path => path.Parent).Except(paths));
    }

    private async Task<ZnodePath[]> ListAsync(ZnodePath parent, CancellationToken cancellationToken)
    {
        try
        {
            return [.. (await client.GetChildrenAsync(parent, cancellationToken)).Names.Select(parent.Child)];
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }
}
