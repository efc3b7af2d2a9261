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
        ICoordinationClient client, AclTree tree, ZnodePath root, ZnodePath path, CancellationToken cancellationToken)
    {
        var finder = new KeptAclFinder(client, sections: null);
        for (; path != root && path.IsAtOrBelow(root) && await tree.GetStoredAsync(path, cancellationToken) is null; path = path.Parent)
        {
            if ((await finder.FindAsync(new(path), cancellationToken)).Find(static kept => !kept.HasEnded) is { } kept)
                throw Refusal(kept.Name);
        }

        if (await tree.GetStoredAsync(path, cancellationToken) is not { } acl || AclTree.IsOpen(acl))
            return null;
        acl = await ParentAcl.ForChildAsync(tree, acl, cancellationToken);
        return acl is [] || AclTree.IsMasked(acl) ? throw Refusal(path.Value) : acl;
    }

    private static RequestRejectedException Refusal(string owner) => new(
        StatusCodes.Status403Forbidden,
        $"The dashboard cannot give the new znode the ACL of {owner}. Nothing was written. Add the key as a client that may read the whole configuration.");
}
