using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>Ties the ACLs that are kept beside a configuration root to its imported or restored znode.</summary>
internal static class RestoredRoots
{
    /// <param name="isInPlace">Whether the znodes have their original paths. Otherwise only the ACLs that came with them are theirs.</param>
    public static async Task RenewKeptAclsAsync(ICoordinationClient client, HashSet<ZnodePath> created, bool isInPlace, CancellationToken cancellationToken)
    {
        IEnumerable<IGrouping<ZnodePath, ZnodePath>> areas =
            from path in created
            where !path.IsRoot
            let directory = KeptAclPaths.Beside(path)
            where (isInPlace && !created.Contains(path.Parent)) || created.Contains(directory)
            group path by directory.Parent;
        await SubtreeWalker.PipelineAsync(areas, area => RenewAsync(client, area, cancellationToken)).CountAsync(cancellationToken);
    }

    private static async Task<bool> RenewAsync(ICoordinationClient client, IGrouping<ZnodePath, ZnodePath> area, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> names = (await client.GetChildrenAsync(area.Key, cancellationToken)).Names;
            foreach (ZnodePath root in area.IntersectBy(names, static path => KeptAclPaths.Beside(path).Name, StringComparer.Ordinal))
            {
                ZnodeAcl directory = await client.GetAclAsync(KeptAclPaths.Beside(root), cancellationToken);
                ZnodePath marker = directory.Path / KeptAclPaths.MarkerOf((await client.GetAclAsync(root, cancellationToken)).Stat);
                await client.BeginTransaction().Create(marker, default, new() { Acl = directory.Entries })
                    .TryCommitAsync(cancellationToken);
            }

            return true;
        }
        catch (CoordinationException e) when (e.Code is ErrorCode.NoNode or ErrorCode.NoAuth)
        {
            // If an ACL is kept there after all, the writer that ignores it warns.
            return false;
        }
    }
}
