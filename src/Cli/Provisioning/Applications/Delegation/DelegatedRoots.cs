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
        List<DelegatedRoot> roots = await ReadAsync(admin.Client, cancellationToken);
        HashSet<ZnodePath> copies = [.. roots.SelectMany(static root => new[] { root.Path, root.Reports }.Where(root.HasCopyAt))];
        return (await admin.Acls.ReadTreeAsync(top, cancellationToken)).ConvertAll(znode => copies.Contains(znode.Path) ? znode with { Acl = Acl.Open } : znode);
    }

    /// <summary>Gives each root today's access. A root without editors inherits its ACL again.</summary>
    public static Task UpdateAsync(Administration admin, CancellationToken cancellationToken) => UpdateAsync(admin, chosen: [], cancellationToken);

    /// <summary>Updates the roots after a user has replaced an ACL. The paths are relative to the client's chroot, with the top one first.</summary>
    public static async Task FollowAsync(Invocation call, ICoordinationClient client, List<ZnodePath> changed, CancellationToken cancellationToken)
    {
        (ICoordinationClient server, ZnodePath chroot) = client.WithoutChroot();
        ZnodePath path = ApplicationMap.Join(chroot, changed[0]);
        if (!(await TryReadAsync(server, cancellationToken)).Exists(root => root.Path.IsAtOrBelow(path) || root.Reports.IsAtOrBelow(path)))
            return;

        if (!await Administration.IsSuperuserAsync(client, cancellationToken))
        {
            call.Output.Warning("The change does not reach the roots of people with the role --config, until the administrator repeats it.");
            return;
        }

        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        await UpdateAsync(admin, [.. changed.Select(each => ApplicationMap.Join(chroot, each))], cancellationToken);
    }

    /// <summary>Returns no roots for an application or a confined person, which may not read the list.</summary>
    public static async Task<List<DelegatedRoot>> TryReadAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadAsync(client, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            return [];
        }
    }

    /// <param name="chosen">The znodes whose ACL an operator has just set. It is no copy, even if it equals one.</param>
    private static async Task UpdateAsync(Administration admin, HashSet<ZnodePath> chosen, CancellationToken cancellationToken)
    {
        List<DelegatedRoot> stored = await ReadAsync(admin.Client, cancellationToken);
        IEnumerable<DelegatedRoot> edited = admin.Roster.People.Select(person => DelegatedRoot.Of(person, admin.Roster)).OfType<DelegatedRoot>();

        // A root inside another copies the ACL of the outer one, which therefore comes first.
        foreach (DelegatedRoot root in stored.UnionBy(edited, static each => each.Path).OrderBy(static each => each.Path.Value.Length).ToArray())
        {
            CopiedAcl own = await ReadAclAsync(root, root.Path, root.RootCopy), reports = await ReadAclAsync(root, root.Reports, root.ReportsCopy);
            bool hasEditors = root.GrantEditors(admin.Roster, root.Path) is not [];

            // The list names a root for as long as it may have a copy, so that the next command finishes an interrupted one.
            await SaveAsync(root.Path, root with { RootCopy = own.RecordBefore, ReportsCopy = reports.RecordBefore });
            await ApplyAsync(admin, root, own, reports, hasEditors, cancellationToken);
            await SaveAsync(root.Path, hasEditors ? root with { RootCopy = own.RecordAfter, ReportsCopy = reports.RecordAfter } : null);
        }

        async Task<CopiedAcl> ReadAclAsync(DelegatedRoot root, ZnodePath path, AclCopy? lastCopy)
        {
            Acl[] editors = root.GrantEditors(admin.Roster, path);
            CopiedAcl acl = await CopiedAcl.ReadAsync(admin.Client, path, editors, chosen.Contains(path) ? null : lastCopy, cancellationToken);
            if (lastCopy is not null && !acl.Follows)
            {
                admin.Output.Warning(
                    $"The ACL of {path} was changed, so later grants no longer reach it. People with the role --config keep their access. "
                    + $"To undo that, run 'coordination acl set {path} world:anyone:cdrwa'.");
            }

            return acl;
        }

        async Task SaveAsync(ZnodePath path, DelegatedRoot? entry)
        {
            stored.RemoveAll(each => each.Path == path);
            if (entry is not null)
                stored.Add(entry);
            await admin.Client.CreateOrSetAsync(ListPath, ZnodeData.Json(stored, DelegationJson.Default.ListDelegatedRoot), cancellationToken: cancellationToken);
        }
    }

    private static async Task ApplyAsync(
        Administration admin, DelegatedRoot root, CopiedAcl own, CopiedAcl reports, bool hasEditors, CancellationToken cancellationToken)
    {
        var history = new DelegatedHistory(admin, root.Path);
        var directory = new ReportDirectory(admin, root);
        await admin.Acls.ChangeAsync(root.Path, own.Update, cancellationToken);
        if (hasEditors && own.Exists)
            await history.MoveInsideAsync(cancellationToken);
        await history.UpdateOldDocumentsAsync(own.UpdateOldValue, cancellationToken);

        if (hasEditors && own.Exists)
            await directory.MakePersistentAsync(reports.Wanted, cancellationToken);
        await admin.Acls.ChangeAsync(root.Reports, reports.Update, cancellationToken);
        if (!hasEditors && reports.Follows)
            await directory.DeleteIfEmptyAsync(cancellationToken);
    }
}
