using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A consistent snapshot of one or more subtrees.</summary>
internal sealed record SubtreeSnapshot(IReadOnlyList<Znode> Znodes)
{
    /// <summary>The maximum number of znodes in a configuration. It prevents a misconfigured root from exhausting memory.</summary>
    public const int MaxZnodes = 50_000;

    private const int MaxPasses = 10;

    /// <summary>Reads subtrees, and repeats the read if they change meanwhile.</summary>
    /// <exception cref="InvalidDataException">The tree is too large.</exception>
    /// <exception cref="TimeoutException">The znodes change faster than they can be read.</exception>
    public static async Task<SubtreeSnapshot> ReadAsync(ICoordinationClient client, ZnodePath[] roots, CancellationToken cancellationToken)
    {
        // With a change tracker, the read can finish even while one key changes constantly.
        if (await client.TryTrackChangesAsync(roots, static () => { }, cancellationToken) is { } tracker)
        {
            using var reader = new IncrementalSubtreeReader(client, roots, tracker);
            if (await reader.TryReadAsync(everything: true, cancellationToken) is { } changes)
                return new([.. changes.Znodes.Values.OfType<Znode>()]);
        }

        for (int pass = 0; pass < MaxPasses; pass++)
        {
            // Sync first, so that a lagging server does not return old values.
            await client.SyncAsync(roots[0], cancellationToken);
            if (await TryReadAsync(client, roots, cancellationToken) is { } subtree)
                return subtree;
        }

        throw new TimeoutException(OneLine($"The znodes under {roots[0]} change faster than they can be read. Try again."));
    }

    /// <summary>
    /// Reads subtrees in two passes: first the data and children, and then every stat again. If no stat differs, the result is a consistent
    /// snapshot of the moment between the passes.
    /// </summary>
    /// <param name="roots">The roots. Their subtrees must not overlap.</param>
    /// <returns>The snapshot, or null if the tree changed meanwhile.</returns>
    /// <exception cref="InvalidDataException">The tree is too large.</exception>
    public static async Task<SubtreeSnapshot?> TryReadAsync(
        ICoordinationClient client, IReadOnlyList<ZnodePath> roots, CancellationToken cancellationToken)
    {
        var read = new List<Entry>();
        var absent = new List<ZnodePath>();
        ZnodePath[] level = [.. roots];
        while (level.Length > 0)
        {
            if (SizeError(read.Count + level.Length, roots[0]) is { } tooLarge)
                throw tooLarge;

            Entry?[] entries = await Task.WhenAll(level.Select(path => ReadEntryAsync(client, path, cancellationToken)));
            bool atRoots = read.Count + absent.Count == 0;
            if (atRoots)
                absent.AddRange(level.Where((_, i) => entries[i] is null));
            else if (Array.Exists(entries, static e => e is null))
                return null;

            Entry[] present = [.. entries.OfType<Entry>()];
            read.AddRange(present);
            level = [.. present.SelectMany(static e => e.Children.Names.Select(name => e.Znode.Path / name))
                .Where(static path => !RolloutPaths.IsReserved(path))];
        }

        IEnumerable<Task<bool>> unchanged = read.Select(entry => IsUnchangedAsync(client, entry, cancellationToken));
        IEnumerable<Task<bool>> stillAbsent = absent.Select(async path => await client.ExistsAsync(path, cancellationToken) is null);
        bool[] same = await Task.WhenAll(unchanged.Concat(stillAbsent));
        return Array.TrueForAll(same, static s => s) ? new([.. read.Select(static e => e.Znode)]) : null;
    }

    public static InvalidDataException? SizeError(int count, ZnodePath root) =>
        count > MaxZnodes
            ? new(OneLine($"The configuration under {root} exceeds the limit of {MaxZnodes} znodes. Use a smaller subtree."))
            : null;

    private static async Task<Entry?> ReadEntryAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        Task<Znode?> data = client.TryGetAsync(path, cancellationToken).AsTask();
        Task<ZnodeChildren> children = client.GetChildrenAsync(path, cancellationToken).AsTask();
        try
        {
            // Await both tasks together, so that neither exception goes unobserved if both fail.
            await Task.WhenAll(data, children);
            return await data is { } znode ? new(znode, await children) : null;
        }
        catch (ZnodeNotFoundException)
        {
            // The znode is missing. If it was deleted during the read, the caller starts again. If it is a root, its subtree is empty.
            return null;
        }
    }

    private static async Task<bool> IsUnchangedAsync(ICoordinationClient client, Entry entry, CancellationToken cancellationToken) =>
        await client.ExistsAsync(entry.Znode.Path, cancellationToken) is { } stat
        && stat == entry.Znode.Stat && stat.Pzxid == entry.Children.Stat.Pzxid && stat.Cversion == entry.Children.Stat.Cversion;

    private sealed record Entry(Znode Znode, ZnodeChildren Children);
}
