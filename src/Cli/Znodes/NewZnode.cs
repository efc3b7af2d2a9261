using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>Creates znodes with the readers of their parent. It reads ACLs without the chroot, which may be one of the missing parents.</summary>
internal static class NewZnode
{
    /// <summary>Returns the servers' current ACLs. A lagging server could still show a parent as open, so this syncs first.</summary>
    public static async Task<AclTree> ReadAclsAsync(Invocation call, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        await client.SyncAsync(ZnodePath.Root, cancellationToken);
        return new(client);
    }

    /// <summary>Chooses the ACL for a subtree's new znodes: that of its root if it exists, and otherwise that of the root's parent.</summary>
    /// <returns>Null if they keep the open ACL.</returns>
    public static async Task<IReadOnlyList<Acl>?> ChooseAclOfCopyAsync(Invocation call, ZnodePath root, CancellationToken cancellationToken)
    {
        ZnodePath onServer = (await call.Connection.GetSettingsAsync(cancellationToken)).OnServer(root);
        return await ParentAcl.ChooseUnderAsync(await ReadAclsAsync(call, cancellationToken), onServer, cancellationToken);
    }

    /// <param name="options">An ACL in the options applies to the znode, but not to its missing parents.</param>
    public static async Task<Znode> CreateAsync(
        Invocation call, ZnodePath path, byte[] value, CreateOptions options, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        ZnodePath onServer = (await call.Connection.GetSettingsAsync(cancellationToken)).OnServer(path);
        AclTree acls = await ReadAclsAsync(call, cancellationToken);
        bool lacksParent = !onServer.IsRoot && await acls.GetStoredAsync(onServer.Parent, cancellationToken) is null;
        if (lacksParent && !options.PersistentParents && !path.IsRoot && !path.Parent.IsRoot)
            throw new ZnodeNotFoundException(path.Parent);

        IReadOnlyList<Acl>? acl = lacksParent || options.Acl is null ? await ParentAcl.ChooseAsync(acls, onServer, cancellationToken) : null;

        // The client creates open parents itself, in one transaction with the znode.
        if (acl is not null && !AclTree.IsOpen(acl))
            await ParentAcl.CreateParentsAsync(await call.Connection.ConnectWithoutChrootAsync(cancellationToken), acls, onServer, acl, cancellationToken);

        Znode created = await client.CreateAsync(path, value, options with { Acl = options.Acl ?? acl }, cancellationToken);
        if (acl is null || options.Acl is not null)
            await OpenZnodeWarning.WarnAsync(call, [created.Path], cancellationToken);
        return created;
    }
}
