using Coordination.Cli.Certificates;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Applications;

/// <summary>Grants and removes a person's access. The ACLs never allow more than the roster says, even after an interruption.</summary>
internal sealed class PersonAccess(Administration admin, Person person)
{
    /// <summary>The records with this name. There are two if release 0.3.0 has added the name of a confined person again.</summary>
    private Person[] Records => [.. admin.Roster.People.Where(other => other.Name == person.Name)];

    /// <summary>Checks that no other client has the name or the identity, and returns the consequences that the user must confirm.</summary>
    public async Task<List<string>> PlanAsync(SharedZnodes shared, CancellationToken cancellationToken)
    {
        if (!Records.Any(before => before.Identity == person.Identity))
        {
            (admin.Roster with { People = [.. admin.Roster.People.Except(Records)] }).RequireUnused(person.Name, [person.Identity]);
            admin.RequireOrdinary(person.Identity);
            if (await shared.AdmitsAsync(person.Identity, cancellationToken))
                throw new CliException(ExitCodes.Conflict, $"{person.Identity} already identifies a client in the ACL of /. Choose another name.");
        }

        List<string> consequences = [.. await shared.PlanAsync(cancellationToken), .. admin.Roster.DescribeRetired([person.Identity])];
        foreach (Person before in Records.Where(before => before != person))
        {
            string change = before.Identity == person.Identity
                ? $"All certificates with this name get {person.DescribeAccess()} instead."
                : $"The certificates of {before.Identity} lose it.";
            consequences.Add($"'{person.Name}' already exists, with {before.DescribeAccess()}. {change}");
        }

        if (DelegatedRoot.Of(person, admin.Roster) is { } root)
        {
            string?[] ofRoot =
            [
                await PlanRootAsync(root.Path, cancellationToken),
                await DescribeOtherDataAsync(root, cancellationToken),
                new OwnAcls(await DelegatedRoots.ReadTreeAsync(admin, root.Path, cancellationToken)).DescribeHidden(person.Identity),
            ];
            await new ReportDirectory(admin, root).RequireReplaceableAsync(cancellationToken);
            consequences.AddRange(ofRoot.OfType<string>());
        }

        return consequences;
    }

    public async Task GrantAsync(CancellationToken cancellationToken)
    {
        RegisteredApplication? application = person.Application is { } name ? admin.Roster.RequireApplication(name) : null;
        foreach (Person before in Records)
            await NarrowAsync(before, application, cancellationToken);
        await admin.SaveAsync(admin.Roster with { People = [.. admin.Roster.People.Except(Records), person] }, cancellationToken);

        await GrantDirectlyAsync(application, cancellationToken);
        await DelegatedRoots.UpdateAsync(admin, cancellationToken);
    }

    public async Task RemoveAsync(CancellationToken cancellationToken)
    {
        await RetireAsync(Records, cancellationToken);
        await DelegatedRoots.UpdateAsync(admin, cancellationToken);
    }

    private async Task GrantDirectlyAsync(RegisteredApplication? application, CancellationToken cancellationToken)
    {
        if (application is not null)
        {
            if (DelegatedRoot.Of(person, admin.Roster) is { } root)
                await PrepareRootAsync(root.Path, cancellationToken);
            else
                await GrantOnAsync([application.Root], Permissions.All);
            await GrantOnAsync([ApplicationRegistry.RegistryPath / application.Name], Permissions.Read);
            return;
        }

        await GrantOnAsync([ZnodePath.Root], SharedZnodes.ReadAndWrite);
        await GrantOnAsync(admin.Roster.Applications.Select(static each => each.Root), Permissions.All);
        await GrantOnAsync([ApplicationRegistry.AppsPath, CertificateLedger.IssuedPath, CertificateLedger.RevokedPath], Permissions.Read);
        foreach (ZnodePath records in (ZnodePath[])[ApplicationRegistry.RegistryPath, QuotaStore.Root])
            await GrantOnAsync((await admin.Acls.ReadTreeAsync(records, cancellationToken)).Select(static znode => znode.Path), Permissions.Read);

        // The data that removed applications have left must stay visible too.
        await GrantOnAsync(await FindRootsInAppsAsync(cancellationToken), Permissions.All);

        async Task GrantOnAsync(IEnumerable<ZnodePath> paths, Permissions ifFull)
        {
            foreach (ZnodePath path in paths)
                await admin.Acls.GrantAsync(path, [person.Grant(ifFull)], cancellationToken);
        }
    }

    /// <summary>Refuses a section, whose editor could neither record a change in its root's history nor see a rejection.</summary>
    private async Task<string?> PlanRootAsync(ZnodePath root, CancellationToken cancellationToken) =>
        await ConfigurationLocator.FindSourceAsync(admin.Client, root, cancellationToken) is { Root: var outer } && outer != root.Value
            ? throw CliException.Usage($"{root} is a section of the configuration {outer}. Pass the root that the application loads.")
            : await new DelegatedHistory(admin, root).PlanAsync(cancellationToken);

    /// <summary>Names the other roots, queue items and ephemeral znodes under a root, which its editor could also read and change.</summary>
    private async Task<string?> DescribeOtherDataAsync(DelegatedRoot root, CancellationToken cancellationToken)
    {
        SortedSet<ZnodePath> others = await RootStatus.FindRootsAsync(admin.Client, [root.Chroot], cancellationToken);
        List<WalkedZnode> tree = await admin.Acls.ReadTreeAsync(root.Path, cancellationToken);
        ZnodePath[] withHistories = [root.Chroot, .. from znode in tree where znode.Path.Name == RolloutPaths.History select znode.Path.Parent];
        others.UnionWith(await RootStatus.FindHistoriesUnderAsync(admin.Client, root.Path, withHistories, cancellationToken));
        foreach (ZnodePath other in others.ToArray())
        {
            // A context of the Spring Cloud layout has its own history.
            if (!other.IsAtOrBelow(root.Path) || (await ConfigurationLocator.FindSourceAsync(admin.Client, other, cancellationToken))?.Root == root.Path.Value)
                others.Remove(other);
        }

        others.Remove(root.Path);
        others.UnionWith(tree.Where(static znode => znode.Stat.EphemeralOwner != 0 || QueueSearch.IsItem(znode.Path.Name)).Select(static znode => znode.Path.Parent));
        return others.Count == 0
            ? null
            : $"'{person.Name}' can also read and change the other roots or recipes under {root.Path}: {Quantities.Some([.. others.Select(static path => path.Value)])}.";
    }

    /// <summary>Creates a missing configuration root, because its editor may not.</summary>
    private async Task PrepareRootAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await admin.Client.ExistsAsync(root, cancellationToken) is not null)
            return;

        await admin.Client.CreateAsync(root, default, new() { CreateParents = true, PersistentParents = true }, cancellationToken);
        admin.Output.Note($"Created {root}, which did not exist.");
    }

    /// <summary>Finds the present and past roots. Their ACLs name an administrator, unlike those that other programs have in an adopted <c>/apps</c>.</summary>
    private async Task<IEnumerable<ZnodePath>> FindRootsInAppsAsync(CancellationToken cancellationToken)
    {
        WalkOptions options = new() { ReadAcl = true, MaxDepth = 1, Skip = static path => path.Name[0] == ':' };
        List<WalkedZnode> znodes =
            await SubtreeWalker.WalkAsync(admin.Client, ApplicationRegistry.AppsPath, options, cancellationToken).ToListAsync(cancellationToken);
        Acl[] administrators = [.. znodes[0].Acl.Where(static entry => entry.Permissions == Permissions.All)];
        return from znode in znodes.Skip(1) where znode.Acl.Intersect(administrators).Any() select znode.Path;
    }

    /// <summary>Removes the permissions that an earlier record gave, and that the new one does not.</summary>
    private async Task NarrowAsync(Person before, RegisteredApplication? application, CancellationToken cancellationToken)
    {
        if (before.Identity != person.Identity)
        {
            await RetireAsync([before], cancellationToken);
            return;
        }

        // An editor's entries are part of no other role.
        if (before.ConfigRoot != person.ConfigRoot || (before.ConfigRoot is not null && before.Application != person.Application))
            await admin.Acls.RestrictAsync(ZnodePath.Root, [person.Identity], Permissions.None, cancellationToken);
        else if (application is not null && before.Application != application.Name)
            await admin.Acls.RestrictAsync(ZnodePath.Root, [person.Identity], Permissions.None, spared: application.Root, cancellationToken);
        if (before.IsFull && !person.IsFull)
            await admin.Acls.RestrictAsync(ZnodePath.Root, [person.Identity], Permissions.Read, cancellationToken);
    }

    private async Task RetireAsync(Person[] records, CancellationToken cancellationToken)
    {
        string[] identities = [.. records.Select(static record => record.Identity)];
        await admin.Acls.RestrictAsync(ZnodePath.Root, identities, Permissions.None, cancellationToken);
        await admin.SaveAsync(admin.Roster.Retire(identities) with { People = [.. admin.Roster.People.Except(records)] }, cancellationToken);
    }
}
