using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

/// <summary>Looks for the chroot of an application that uses a lock. Servers do not know their clients' chroots.</summary>
internal sealed class ChrootSearch(ICoordinationClient client)
{
    /// <summary>The limit of the search for a missing chroot, which can afford more because it runs only once for each chroot.</summary>
    public const int MaxZnodes = 50_000;

    private const int Levels = 2;
    private const int MaxPerLevel = 1000;
    private const int MaxInFlight = 1000;
    private const int SequenceDigits = 10;

    /// <summary>The znodes under it are parts of lock names, and no chroots.</summary>
    private static readonly ZnodePath Locks = new LockOptions().BasePath;

    /// <summary>Whether a limit has kept the search from listing a znode's children.</summary>
    public bool IsCut { get; private set; }

    public static ZnodePath Under(ZnodePath chroot, ZnodePath path) => chroot.IsRoot ? path : new(chroot.Value + path.Value);

    /// <summary>Returns a known root, or else a znode in the top levels, that has the path under it. Returns null if it finds none.</summary>
    public async Task<ZnodePath?> FindAsync(ZnodePath path, IEnumerable<ZnodePath> knownRoots, CancellationToken cancellationToken)
    {
        ZnodePath[] candidates = [.. knownRoots];
        ZnodePath[] level = [ZnodePath.Root];
        for (int depth = 0; ; depth++)
        {
            ZnodeStat?[] found = await Task.WhenAll(candidates.Select(root => StatAsync(Under(root, path), cancellationToken)));
            if (Array.FindIndex(found, static stat => stat is not null) is >= 0 and int index)
                return candidates[index];
            if (depth == Levels)
                return null;

            candidates = level = await ListAsync(SmallestFirst(await ParentsAmongAsync(level, cancellationToken)), MaxPerLevel, cancellationToken);
        }
    }

    /// <summary>Searches breadth first, from each ancestor of a missing chroot, for another chroot that has the lock.</summary>
    public async Task<ZnodePath?> FindOtherAsync(ZnodePath missing, ZnodePath path, CancellationToken cancellationToken)
    {
        List<ZnodePath> ancestors = [];
        for (ZnodePath at = missing; !at.IsRoot; at = at.Parent)
            ancestors.Add(at.Parent);

        ZnodePath[] level = [.. ancestors];
        for (int left = MaxZnodes, depth = 0; level.Length > 0; depth++)
        {
            Parent[] parents = await ParentsAmongAsync(level, cancellationToken);

            // Another command may have created the missing chroot by now, and its lock is the one that the user means.
            ZnodePath[] roots = [.. parents.Select(static parent => parent.Path).Where(root => !Under(root, path).IsAtOrBelow(missing))];
            if (Array.IndexOf(await ReadEachAsync(roots, root => HasLockAsync(root, path, cancellationToken)), true) is >= 0 and int index)
                return roots[index];

            // The children of the deepest existing ancestor are the likeliest, so they come first however many they are.
            int first = depth == 0 ? Array.FindIndex(parents, static parent => parent.Count > 0) + 1 : 0;
            level = await ListAsync([.. parents.Take(first), .. SmallestFirst(parents.Skip(first))], left, cancellationToken);
            left -= level.Length;

            // The ancestors have been searched, and the quotas under /zookeeper repeat the paths that they limit.
            level = Array.FindAll(level, child => !missing.IsAtOrBelow(child) && child != "/zookeeper");
        }

        return null;
    }

    /// <summary>With this order, a large collection of data does not hide a chroot.</summary>
    private static IEnumerable<Parent> SmallestFirst(IEnumerable<Parent> parents) => parents.OrderBy(static parent => parent.Count);

    private static async Task<T[]> ReadEachAsync<T>(IEnumerable<ZnodePath> paths, Func<ZnodePath, Task<T>> read)
    {
        List<T> results = [];
        foreach (ZnodePath[] some in paths.Chunk(MaxInFlight))
            results.AddRange(await Task.WhenAll(some.Select(read)));
        return [.. results];
    }

    /// <summary>A large tree can repeat any name, so a znode outside the base path counts only if its children suggest a lock.</summary>
    private async Task<bool> HasLockAsync(ZnodePath root, ZnodePath path, CancellationToken cancellationToken) =>
        await StatAsync(Under(root, path), cancellationToken) is { } stat
        && (path.IsAtOrBelow(Locks) || stat is { NumChildren: 0, Cversion: not 0 } || stat.NumChildren > MaxZnodes
            || (await ChildrenAsync(Under(root, path), cancellationToken)).Any(
                static child => child.Name.Length >= SequenceDigits && child.Name[^SequenceDigits..].All(char.IsAsciiDigit)));

    /// <summary>Drops the znodes that are known to have no children. One that the user may not read can still have a lock under it.</summary>
    private async Task<Parent[]> ParentsAmongAsync(ZnodePath[] paths, CancellationToken cancellationToken)
    {
        ZnodeStat?[] stats = await ReadEachAsync(paths, path => StatAsync(path, cancellationToken));
        return [.. paths.Zip(stats).Where(static one => one.Second is not { NumChildren: 0 })
            .Select(static one => new Parent(one.First, one.Second?.NumChildren ?? 0))];
    }

    /// <summary>Lists the children of each parent that still fits into the limit.</summary>
    private async Task<ZnodePath[]> ListAsync(IEnumerable<Parent> parents, int limit, CancellationToken cancellationToken)
    {
        List<ZnodePath> listed = [];
        foreach (Parent parent in parents.Where(static parent => parent.Count > 0))
        {
            IsCut |= parent.Count > limit;
            if (parent.Count <= limit)
            {
                listed.Add(parent.Path);
                limit -= parent.Count;
            }
        }

        IEnumerable<ZnodePath>[] children = await ReadEachAsync(listed, path => ChildrenAsync(path, cancellationToken));
        return [.. children.SelectMany(static paths => paths.Order()).Where(static path => path != Locks)];
    }

    private async Task<IEnumerable<ZnodePath>> ChildrenAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetChildrenAsync(path, cancellationToken)).Names.Select(name => path / name);
        }
        catch (CoordinationException e) when (e.Code is ErrorCode.NoAuth or ErrorCode.NoNode)
        {
            return [];
        }
    }

    private async Task<ZnodeStat?> StatAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.ExistsAsync(path, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            // The user could not take a lock there, so it belongs to someone else.
            return null;
        }
    }

    private readonly record struct Parent(ZnodePath Path, int Count);
}
