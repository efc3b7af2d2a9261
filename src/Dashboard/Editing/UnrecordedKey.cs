using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>Protects a new znode in a configuration that the dashboard cannot read completely, and so cannot give to the writer.</summary>
internal static class UnrecordedKey
{
    /// <returns>The ACL that gives the znode the readers of its parent, or null for the client's default.</returns>
    public static async Task<IReadOnlyList<Acl>?> ChooseAclAsync(
        ICoordinationClient client, ZnodePath root, ZnodePath path, CancellationToken cancellationToken)
    {
        var tree = new AclTree(client);
        for (; path != root && path.IsAtOrBelow(root) && await tree.GetStoredAsync(path, cancellationToken) is null; path = path.Parent)
        {
            string name = KeptAclPaths.NameOf(path.Value[root.Value.Length..].TrimStart('/').Replace('/', ':'));
            foreach (ZnodePath directory in KeptAclPaths.DirectoriesOf(root))
            {
                if (await tree.GetStoredAsync(directory / name, cancellationToken) is not null)
                    throw Refusal(directory / name);
            }
        }

        if (await tree.GetStoredAsync(path, cancellationToken) is not { } acl || AclTree.IsOpen(acl))
            return null;
        if (await tree.ServersInheritAsync(cancellationToken))
            return Acl.Open;
        return acl is [] || AclTree.IsMasked(acl) ? throw Refusal(path) : acl;
    }

    private static RequestRejectedException Refusal(ZnodePath owner) => new(
        StatusCodes.Status403Forbidden,
        $"The dashboard cannot give the new znode the ACL of {owner}. Nothing was written. Add the key as a client that may read the whole configuration.");
}
