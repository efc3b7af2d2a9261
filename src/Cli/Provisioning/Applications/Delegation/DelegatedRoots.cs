using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

/// <summary>Keeps the list of the delegated roots, and updates their ACLs after each change of access.</summary>
/// <remarks>The list is separate from the roster, because a root keeps its copied ACL when release 0.11.0 removes its last editor.</remarks>
internal static class DelegatedRoots
{
    /// <summary>It inherits the ACL of <c>/apps</c>, so only the administrator can declare an ACL to be a copy.</summary>
    public static ZnodePath ListPath => ApplicationRegistry.AppsPath / ":config-roots";

    public static async Task<List<DelegatedRoot>> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken) =>
        (await client.TryGetAsync(ListPath, cancellationToken))?.Read(DelegationJson.Default.ListDelegatedRoot) ?? [];

    /// <summary>Reads a subtree as it would be without the copied ACLs.</summary>
    public static async Task<List<WalkedZnode>> ReadTreeAsync(Administration admin, ZnodePath top, CancellationToken cancellationToken)
    {
        HashSet<ZnodePath> copies = [.. (await ReadAsync(admin.Client, cancellationToken)).SelectMany(CopiesOf)];
        return (await admin.Acls.ReadTreeAsync(top, cancellationToken)).ConvertAll(znode => copies.Contains(znode.Path) ? znode with { Acl = Acl.Open } : znode);

        static ZnodePath[] CopiesOf(DelegatedRoot root) => root.HasCopy ? [root.Path, root.Reports] : [root.Reports];
    }

    /// <summary>Gives each root today's access. A root without editors inherits its ACL again.</summary>
    public static async Task UpdateAsync(Administration admin, CancellationToken cancellationToken)
    {
        List<DelegatedRoot> stored = await ReadAsync(admin.Client, cancellationToken);
        IEnumerable<DelegatedRoot> edited = admin.Roster.People.Select(person => DelegatedRoot.Of(person, admin.Roster)).OfType<DelegatedRoot>();

        // A root inside another copies the ACL of the outer one, which therefore comes first.
        foreach (DelegatedRoot root in stored.UnionBy(edited, static each => each.Path).OrderBy(static each => each.Path.Value.Length).ToArray())
        {
            DelegatedAcls acls = await DelegatedAcls.ReadAsync(admin, root, cancellationToken);
            if (root.HasCopy && !acls.Follows)
            {
                admin.Output.Warning(
                    $"The ACL of {root.Path} was changed, so later grants no longer reach it. People with the role --config keep their access. "
                    + $"To undo that, run 'coordination acl set {root.Path} world:anyone:cdrwa'.");
            }

            // The list names a root for as long as it may have a copy, so that the next command finishes an interrupted one.
            await SaveAsync(root.Path, root with { HasCopy = acls.Follows });
            await acls.ApplyAsync(cancellationToken);
            if (!acls.HasEditors)
                await SaveAsync(root.Path, entry: null);
        }

        async Task SaveAsync(ZnodePath path, DelegatedRoot? entry)
        {
            if (stored.Find(each => each.Path == path) == entry)
                return;

            stored.RemoveAll(each => each.Path == path);
            if (entry is not null)
                stored.Add(entry);
            await admin.Client.CreateOrSetAsync(ListPath, ZnodeData.Json(stored, DelegationJson.Default.ListDelegatedRoot), cancellationToken: cancellationToken);
        }
    }

    /// <summary>Updates the roots after a user has replaced an ACL. The path is relative to the client's chroot.</summary>
    public static async Task FollowAsync(Invocation call, ICoordinationClient client, ZnodePath changed, CancellationToken cancellationToken)
    {
        (ICoordinationClient server, ZnodePath chroot) = client.WithoutChroot();
        ZnodePath path = ApplicationMap.Join(chroot, changed);
        try
        {
            if (!(await ReadAsync(server, cancellationToken)).Exists(root => root.Path.IsAtOrBelow(path) || root.Reports.IsAtOrBelow(path)))
                return;
        }
        catch (AccessDeniedException)
        {
            // Applications and confined people may not read the list.
            return;
        }

        if (!await Administration.IsSuperuserAsync(client, cancellationToken))
        {
            call.Output.Warning("The change does not reach the roots of people with the role --config, until the administrator repeats it.");
            return;
        }

        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        await UpdateAsync(admin, cancellationToken);
    }
}
