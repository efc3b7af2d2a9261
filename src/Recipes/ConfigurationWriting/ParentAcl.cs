using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Gives a new znode the readers of its parent. Configuration keys, the tool and the dashboard share this rule.</summary>
internal static class ParentAcl
{
    /// <summary>
    /// Returns the ACL for a child. It is a copy only if the servers do not apply the parent's ACL themselves, because a copy misses later
    /// grants and removals.
    /// </summary>
    public static async Task<IReadOnlyList<Acl>> ForChildAsync(AclTree tree, IReadOnlyList<Acl> parent, CancellationToken cancellationToken) =>
        AclTree.IsOpen(parent) || await tree.ServersInheritAsync(cancellationToken) ? Acl.Open : parent;

    /// <summary>Chooses the ACL for a new znode and its missing parents. See <see cref="ChooseUnderAsync"/>.</summary>
    public static async Task<IReadOnlyList<Acl>?> ChooseAsync(AclTree tree, ZnodePath path, CancellationToken cancellationToken) =>
        path.IsRoot ? null : await ChooseUnderAsync(tree, path.Parent, cancellationToken);

    /// <summary>Chooses the ACL for new znodes under a path, from the nearest znode at or above it that exists.</summary>
    /// <returns>Null for the client's default, if everyone may read that znode. A copy would then only take write access away.</returns>
    /// <exception cref="CoordinationException">That znode is protected, and this client cannot copy its ACL.</exception>
    public static async Task<IReadOnlyList<Acl>?> ChooseUnderAsync(AclTree tree, ZnodePath owner, CancellationToken cancellationToken)
    {
        while (!owner.IsRoot && await tree.GetStoredAsync(owner, cancellationToken) is null)
            owner = owner.Parent;
        if (await tree.GetStoredAsync(owner, cancellationToken) is not { } parent || AclTree.IsOpen(parent))
            return null;

        IReadOnlyList<Acl> acl = await ForChildAsync(tree, parent, cancellationToken);
        if (AclLookup.IsPublic(acl))
            return AclTree.IsOpen(acl) ? acl : null;

        return acl is not [] && !AclTree.IsMasked(acl) ? acl : throw new CoordinationException(
            ErrorCode.NoAuth,
            $"Cannot give a new znode the readers of {owner}, because you need the admin permission to copy that ACL. Nothing was changed. "
            + $"Create the child of {owner} with 'coordination create --acl'.",
            owner);
    }

    /// <summary>Creates the missing parents of a znode with an ACL. The client would give them its default one.</summary>
    public static async Task CreateParentsAsync(
        ICoordinationClient client, AclTree tree, ZnodePath path, IReadOnlyList<Acl> acl, CancellationToken cancellationToken)
    {
        Stack<ZnodePath> missing = [];
        while (!path.IsRoot && await tree.GetStoredAsync(path = path.Parent, cancellationToken) is null)
            missing.Push(path);

        foreach (ZnodePath parent in missing)
        {
            try
            {
                await client.CreateAsync(parent, default, new() { Acl = acl }, cancellationToken);
            }
            catch (ZnodeExistsException)
            {
                // Another client has just created it.
            }
        }
    }
}
