using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.DataProtection;

/// <summary>
/// Refuses keys that every client can read, in an application that has credentials. It never changes an ACL, because one that names only
/// today's password would lock the application out after the next change of that password.
/// </summary>
/// <param name="path">The parent of the keys.</param>
/// <param name="findUndecided">Returns the client's default ACLs, or null if its settings make the check unnecessary.</param>
internal sealed class KeyAccessGuard(ICoordinationClient client, ZnodePath path, Func<AclSelector?> findUndecided)
{
    private readonly Lazy<AclSelector?> _defaults = new(findUndecided, LazyThreadSafetyMode.PublicationOnly);
    private volatile bool _hasPassed;
    private volatile string? _refusal;

    /// <summary>Why the keys may not be used, or null if no check has failed or a later one has passed.</summary>
    public string? Refusal => _refusal;

    /// <summary>Checks the stored keys before their first use. A running application keeps them, whatever happens to their ACLs.</summary>
    public async Task CheckAsync()
    {
        if (_hasPassed || _defaults.Value is not { } defaults)
            return;

        (AclTree acls, ZnodePath parent, bool exists) = await ReadAsync(defaults);
        EffectiveAcl nearest = await acls.FindAsync(parent, CancellationToken.None);
        ZnodePath[] keys = exists ? [.. (await client.GetChildrenAsync(path)).Names.Select(name => parent / name)] : [];
        await acls.LoadAsync(keys, CancellationToken.None);
        List<(ZnodePath Path, EffectiveAcl Acl)> all = [(parent, nearest)];
        foreach (ZnodePath key in keys)
            all.Add((key, await acls.FindAsync(key, CancellationToken.None)));

        if (all.Exists(static one => one.Acl.IsPublic) || (all.Exists(static one => one.Acl.Owner != one.Path) && await ServersInheritAsync() is false))
        {
            string refusal = _refusal = Describe(exists);
            throw new InvalidOperationException(OneLine(refusal));
        }

        (_refusal, _hasPassed) = (null, true);
    }

    /// <summary>Returns the ACL that gives a new key its parent's readers, or null for the client's default.</summary>
    public async Task<IReadOnlyList<Acl>?> ChooseAclAsync()
    {
        if (_defaults.Value is not { } defaults)
            return null;

        await CheckAsync();
        (AclTree acls, ZnodePath parent, _) = await ReadAsync(defaults);
        EffectiveAcl nearest = await acls.FindAsync(parent, CancellationToken.None);

        // An open key follows later changes of the inherited ACL, such as a new password.
        if (await ServersInheritAsync() is true)
            return Acl.Open;

        // A masked entry admits no one. The application's own identity takes its place.
        return nearest.IsUnreadable ? Acl.Creator
            : [.. nearest.Entries.Select(static entry => AclTree.IsMasked([entry]) ? entry with { Scheme = "auth", Id = "" } : entry)];
    }

    /// <summary>Reads the ACLs of the parent and its ancestors, by their server paths. A missing one gets the ACL that it will be created with.</summary>
    private async Task<(AclTree Acls, ZnodePath Parent, bool Exists)> ReadAsync(AclSelector defaults)
    {
        await client.SyncAsync(path);
        (ICoordinationClient outside, ZnodePath chroot) = client.WithoutChroot();
        var acls = new AclTree(outside);
        bool exists = await acls.GetStoredAsync(OnServer(path), CancellationToken.None) is not null;
        for (ZnodePath missing = path; await acls.GetStoredAsync(OnServer(missing), CancellationToken.None) is null; missing = missing.Parent)
        {
            acls.Assume(OnServer(missing), defaults.For(missing, wanted: null));
            if (missing.IsRoot)
                break;
        }

        return (acls, OnServer(path), exists);

        ZnodePath OnServer(ZnodePath inside) => inside.IsRoot ? chroot : chroot.IsRoot ? inside : new(chroot.Value + inside.Value);
    }

    /// <returns>Null if no server has answered, which is no reason to refuse.</returns>
    private async Task<bool?> ServersInheritAsync()
    {
        EnsembleStatus status = await client.GetEnsembleStatusAsync(new() { IncludeMetrics = true });
        EnsembleServer[] answered = [.. status.Servers.Where(static server => server is { Problem: null, MetricsProblem: null })];
        return answered is [] ? null : Array.TrueForAll(answered, AclTree.IsInheritedOn);
    }

    private string Describe(bool exists) =>
        $"The application has credentials, but nothing keeps other clients from reading its Data Protection keys under {path} and forging cookies. "
        + (exists
            ? $"Run 'coordination acl set -r {path} auth::cdrwa --yes' with the application's connection string and credentials. "
                + "DefaultAccess=Creator alone would restrict only future keys. "
            : "Set the client option DefaultAccess to Creator. ")
        + "For the alternatives, see docs/recipes/data-protection.md#restrict-access-to-the-keys.";
}
