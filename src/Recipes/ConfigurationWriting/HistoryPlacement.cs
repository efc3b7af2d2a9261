using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Decides where the history of a root belongs, and which ACL its revisions get.</summary>
internal sealed class HistoryPlacement(AclTree acls, ZnodePath root)
{
    private ZnodePath Inside => RolloutPaths.AllOf(RolloutPaths.History, root).First();

    /// <summary>Adds the permissions with which a client that can write the root can also add and remove revisions.</summary>
    public static IReadOnlyList<Acl> ForRevisions(IReadOnlyList<Acl> rootAcl) =>
    [
        .. rootAcl.Select(static entry => entry.Permissions.HasFlag(Permissions.Write)
            ? entry with { Permissions = entry.Permissions | Permissions.Create | Permissions.Delete }
            : entry),
    ];

    /// <summary>
    /// Chooses the directory. Beside the root, it has the root's ancestors, and therefore the same chroots and inherited ACL. It is inside
    /// the root only if the root itself is the chroot or passes on an ACL, because other libraries read it there as keys.
    /// </summary>
    public async Task<ZnodePath> ChooseAsync(CancellationToken cancellationToken)
    {
        bool isChroot = root.IsRoot || await acls.GetStoredAsync(root / RolloutPaths.Status, cancellationToken) is not null;
        return isChroot || await PassesOnAclAsync(cancellationToken) ? Inside : RolloutPaths.AllOf(RolloutPaths.History, root).ElementAt(1);
    }

    /// <summary>Whether a history relies on the servers to apply the root's own ACL to it.</summary>
    public async Task<bool> InheritsRootAclAsync(HistoryHead head, CancellationToken cancellationToken) =>
        head.Path == Inside && (head.State is { InheritsRootAcl: true } || await PassesOnAclAsync(cancellationToken));

    /// <returns>The open ACL if a revision inherits the same ACL as the root, and null for the client's default.</returns>
    public async Task<IReadOnlyList<Acl>?> GetRevisionAclAsync(HistoryHead head, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl>? stored = await acls.GetStoredAsync(root, cancellationToken);
        EffectiveAcl effective = await acls.GetEffectiveAsync(root, cancellationToken);
        bool isShared = effective == await acls.GetEffectiveAsync(head.Path, cancellationToken);
        if (stored is null || AclTree.IsOpen(stored))
        {
            if (isShared || AclLookup.IsPublic(effective.Entries))
                return stored;
        }
        else if (isShared && await InheritsRootAclAsync(head, cancellationToken))
        {
            return Acl.Open;
        }

        return AclLookup.RequireComplete(ForRevisions(effective.Entries), effective.Owner);
    }

    public async Task<bool> RootHasOwnAclAsync(CancellationToken cancellationToken) =>
        await acls.GetStoredAsync(root, cancellationToken) is { } acl && !AclTree.IsOpen(acl);

    private async Task<bool> PassesOnAclAsync(CancellationToken cancellationToken) =>
        await RootHasOwnAclAsync(cancellationToken) && await acls.ServersInheritAsync(cancellationToken);
}
