using System.Collections.Concurrent;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Reads a subtree level by level, with many pipelined requests.</summary>
/// <param name="maxDepth">The number of levels to read under the root.</param>
internal sealed class TreeReader(WatchedReads reads, ZnodePath root, int maxDepth)
{
    /// <summary>The maximum number of znodes that are read concurrently.</summary>
    public const int AtOnce = 256;

    /// <summary>The paths for which data and child listeners are registered.</summary>
    public ConcurrentDictionary<ZnodePath, bool> Listening { get; } = new();

    public static int Slashes(ZnodePath path) => path.IsRoot ? 0 : path.Value.AsSpan().Count('/');

    /// <summary>Returns the depth of a path in the subtree. The root has depth 0.</summary>
    public int DepthOf(ZnodePath path) => Slashes(path) - Slashes(root);

    /// <summary>Reads a znode and its descendants.</summary>
    /// <param name="from">The first znode to read.</param>
    /// <param name="listener">The listener for one-shot watches on every znode that is read, or null to set no watches.</param>
    /// <param name="skips">Selects descendants whose subtrees are not read.</param>
    /// <returns>The znodes that exist and are readable.</returns>
    public async ValueTask<IReadOnlyDictionary<ZnodePath, Znode>> ReadAsync(
        ZnodePath from, IWatchListener? listener, Func<ZnodePath, bool> skips, CancellationToken cancellationToken)
    {
        var read = new ConcurrentDictionary<ZnodePath, Znode>();
        await WalkAsync(from, (path, next) => ReadOneAsync(path, known: null, listener, read, next, cancellationToken), skips);
        return read;
    }

    /// <summary>
    /// Reads the subtree without setting watches. It reuses the data of the znodes that <see cref="CopyValidator"/> found unchanged.
    /// </summary>
    /// <returns>The znodes that exist and are readable.</returns>
    public async ValueTask<IReadOnlyDictionary<ZnodePath, Znode>> ReadRestAsync(
        IReadOnlyDictionary<ZnodePath, Znode> unchanged, CancellationToken cancellationToken)
    {
        var read = new ConcurrentDictionary<ZnodePath, Znode>();
        ILookup<ZnodePath, ZnodePath> children = unchanged.Keys.Where(static path => !path.IsRoot).ToLookup(static path => path.Parent);
        await WalkAsync(root, VisitAsync, static _ => false);
        return read;

        Task VisitAsync(ZnodePath path, ConcurrentBag<ZnodePath> next)
        {
            if (!unchanged.TryGetValue(path, out Znode? known) || known.Stat.NumChildren != children[path].Count())
                return ReadOneAsync(path, known, listener: null, read, next, cancellationToken);

            read[path] = known;
            foreach (ZnodePath child in children[path])
                next.Add(child);
            return Task.CompletedTask;
        }
    }

    /// <summary>Walks a subtree level by level. <paramref name="visit"/> adds each znode's children to the next level.</summary>
    public static async Task WalkAsync(ZnodePath from, Func<ZnodePath, ConcurrentBag<ZnodePath>, Task> visit, Func<ZnodePath, bool> skips)
    {
        List<ZnodePath> level = [from];
        while (level.Count > 0)
        {
            var next = new ConcurrentBag<ZnodePath>();
            foreach (ZnodePath[] group in level.Chunk(AtOnce))
                await Task.WhenAll(group.Select(path => visit(path, next)));
            level = [.. next.Where(path => !skips(path))];
        }
    }

    /// <summary>Reads one znode without setting a watch.</summary>
    /// <returns>The znode, or null if it is absent or is an unreadable descendant of the root.</returns>
    public async Task<Znode?> ReadDataAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await reads.Operations.TryGetAsync(path, cancellationToken);
        }
        catch (AccessDeniedException) when (path != root)
        {
            return null;
        }
    }

    private async Task ReadOneAsync(
        ZnodePath path,
        Znode? known,
        IWatchListener? listener,
        ConcurrentDictionary<ZnodePath, Znode> read,
        ConcurrentBag<ZnodePath> next,
        CancellationToken cancellationToken)
    {
        if (listener is not null && !Listening.ContainsKey(path))
        {
            reads.Add(WatchKind.Data, path, listener);
            reads.Add(WatchKind.Children, path, listener);
            Listening[path] = true;
        }

        try
        {
            bool goesDeeper = DepthOf(path) < maxDepth;
            Task<ZnodeChildren?> children = goesDeeper ? ChildrenAsync(path, listener, cancellationToken) : Task.FromResult<ZnodeChildren?>(null);
            Task<Znode?> reading = known is not null ? Task.FromResult<Znode?>(known)
                : listener is null ? reads.Operations.TryGetAsync(path, cancellationToken).AsTask()
                : reads.GetAsync(path, cancellationToken).AsTask();

            // Await both together, so that neither exception goes unobserved if both fail.
            await Task.WhenAll(reading, children);
            Znode? znode = await reading;
            ZnodeChildren? list = await children;
            if (znode is null)
                return;

            // List again if the znode was created between the two reads, because the failed listing set no child watch. If the znode has
            // been deleted again, its data watch fires.
            if (goesDeeper && list is null)
                list = await ChildrenAsync(path, listener, cancellationToken);
            read[path] = znode;
            foreach (string name in list?.Names ?? [])
                next.Add(path.Child(name));
        }
        catch (AccessDeniedException) when (path != root)
        {
            // An unreadable descendant is treated as absent. Only the root must be readable.
        }
    }

    private async Task<ZnodeChildren?> ChildrenAsync(ZnodePath path, IWatchListener? listener, CancellationToken cancellationToken)
    {
        if (listener is not null)
            return await reads.GetChildrenAsync(path, cancellationToken);

        try
        {
            return await reads.Operations.GetChildrenAsync(path, cancellationToken);
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
    }
}
