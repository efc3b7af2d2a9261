using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>Renews the ACLs that are kept beside an imported or restored configuration root. Writers ignore a directory that is older than its root.</summary>
internal static class RestoredRoots
{
    public static async Task RenewKeptAclsAsync(ICoordinationClient client, HashSet<ZnodePath> created, CancellationToken cancellationToken)
    {
        IEnumerable<IGrouping<ZnodePath, ZnodePath>> areas =
            from path in created
            where !path.IsRoot
            let directory = KeptAclPaths.DirectoriesOf(path)[^1]
            where !created.Contains(path.Parent) || created.Contains(directory)
            group directory by directory.Parent;
        await SubtreeWalker.PipelineAsync(areas, area => RenewAsync(client, area, cancellationToken)).CountAsync(cancellationToken);
    }

    private static async Task<bool> RenewAsync(ICoordinationClient client, IGrouping<ZnodePath, ZnodePath> area, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> names = (await client.GetChildrenAsync(area.Key, cancellationToken)).Names;
            foreach (ZnodePath directory in area.IntersectBy(names, static path => path.Name, StringComparer.Ordinal))
                await client.BeginTransaction().Set(directory, default).CommitAsync(cancellationToken);
            return true;
        }
        catch (CoordinationException e) when (e.Code is ErrorCode.NoNode or ErrorCode.NoAuth)
        {
            // If an ACL is kept there after all, the writer that ignores it warns.
            return false;
        }
    }
}
