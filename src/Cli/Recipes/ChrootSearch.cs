using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Recipes;

/// <summary>Looks for the chroot of an application that uses a lock. Servers do not know their clients' chroots.</summary>
/// <param name="likelyDepth">The number of levels that the chroot probably has. At least two are searched.</param>
internal sealed class ChrootSearch(ICoordinationClient client, int likelyDepth = 0)
{
    private const int MinLevels = 2;
    private const int MaxPerLevel = 1000;

    /// <summary>The znodes under it are parts of lock names, and no chroots.</summary>
    private static readonly ZnodePath Locks = new LockOptions().BasePath;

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
            if (depth == Math.Max(MinLevels, likelyDepth))
                return null;

            candidates = level = await ListNextLevelAsync(level, cancellationToken);
        }
    }

    /// <summary>Lists the smallest parents first, so that a large collection of data does not hide a chroot.</summary>
    private async Task<ZnodePath[]> ListNextLevelAsync(ZnodePath[] parents, CancellationToken cancellationToken)
    {
        ZnodeStat?[] stats = await Task.WhenAll(parents.Select(parent => StatAsync(parent, cancellationToken)));
        long total = 0;
        IEnumerable<ZnodePath>[] children = await Task.WhenAll(parents
            .Select((parent, index) => (Path: parent, Count: stats[index]?.NumChildren ?? 0))
            .Where(static parent => parent.Count > 0)
            .OrderBy(static parent => parent.Count)
            .TakeWhile(parent => (total += parent.Count) <= MaxPerLevel)
            .Select(parent => ChildrenAsync(parent.Path, cancellationToken)));
        return [.. children.SelectMany(static paths => paths).Where(static path => path != Locks).Order()];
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
}
