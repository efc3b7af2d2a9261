using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Keeps the ACL of a protected znode that a change deletes, until a change creates that key or section again.</summary>
internal sealed class KeptAcls(ICoordinationClient client, AclTree tree, StoredConfiguration stored, List<string> warnings)
{
    private readonly ZnodePath[] _directories = KeptAclPaths.DirectoriesOf(stored.Root);
    private readonly List<TransactionStep> _steps = [];
    private readonly List<ZnodePath> _kept = [];
    private readonly Dictionary<string, IReadOnlyList<Acl>> _added = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The operations to commit with the change.</summary>
    public IReadOnlyList<TransactionStep> Steps => _steps;

    /// <summary>Returns the key of a znode, or the name of <c>:extra-keys</c>, which can be protected too.</summary>
    public string KeyOf(ZnodePath path) => stored.Snapshot.GetKey(path) ?? path.Name;

    /// <summary>Reads in batches what <see cref="FindAsync"/> needs.</summary>
    public async Task LoadAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        foreach (ZnodePath directory in _directories)
        {
            if (await ExistsAsync(directory, cancellationToken))
                await tree.LoadAsync(keys.Select(key => directory / KeptAclPaths.NameOf(key)), cancellationToken);
        }
    }

    /// <returns>The ACL and the znode that keeps it, or null if none is kept for the key.</returns>
    public async Task<EffectiveAcl?> FindAsync(string key, CancellationToken cancellationToken)
    {
        EffectiveAcl? kept = (await FindAllAsync(key, cancellationToken)).FirstOrDefault();
        return kept is not { IsUnreadable: true } ? kept : throw new CoordinationException(
            ErrorCode.NoAuth,
            $"You have no permission to use '{InstanceReport.Clean(key)}', whose ACL is kept in {kept.Owner}. Nothing was changed. "
            + "If the key needs no protection, ask an administrator to delete that znode.",
            kept.Owner);
    }

    /// <summary>Fills <see cref="Steps"/>. The tree must have the ACLs of the znodes that the plan creates.</summary>
    public async Task PrepareAsync(ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        List<string> returned = [];
        foreach (TransactionStep step in plan.Steps.Where(step => step.Path != stored.Root))
        {
            if (step.Type == OpCode.Create && await FindAsync(KeyOf(step.Path), cancellationToken) is { } used)
            {
                returned.Add(KeyOf(step.Path));
                await CheckAddedPermissionsAsync(step.Path, used, plan.Contents.GetValueOrDefault(step.Path)?.Acl ?? [], cancellationToken);
            }
            else if (step.Type == OpCode.Delete && await GetAclToKeepAsync(step.Path, cancellationToken) is { } acl)
            {
                _added[KeyOf(step.Path)] = acl;
                _kept.Add(step.Path);
            }
        }

        await LoadAsync(_added.Keys, cancellationToken);
        foreach (string key in returned.Union(_added.Keys, StringComparer.OrdinalIgnoreCase))
            _steps.AddRange(from old in await FindAllAsync(key, cancellationToken) select new TransactionStep(OpCode.Delete, old.Owner, Version: -1));
        if (_added.Count > 0)
            await AddAsync(await ChooseDirectoryAsync(cancellationToken), cancellationToken);
    }

    /// <summary>Changes <see cref="Steps"/> after the server has rejected one. A writer that is confined to the root keeps the ACLs there.</summary>
    public async Task AvoidAsync(ZnodePath rejected, ErrorCode error, CancellationToken cancellationToken)
    {
        if (rejected.IsAtOrBelow(stored.Root))
        {
            Abandon($"The server rejected {rejected}: {error}.");
            return;
        }

        _steps.RemoveAll(step => step.Type == OpCode.Create || !step.Path.IsAtOrBelow(stored.Root));
        if (_added.Count > 0)
            await AddAsync(_directories[0], cancellationToken);
    }

    /// <summary>Lets the change proceed without <see cref="Steps"/>, because it must always be possible to remove a secret.</summary>
    public void Abandon(string reason)
    {
        if (_kept.Count > 0)
            WarnOfLoss(_kept.Count == 1 ? _kept[0].Value : Invariant($"{_kept[0]} and {_kept.Count - 1} more"), reason);
        _steps.Clear();
    }

    private static bool Grants(IReadOnlyList<Acl> acl, Acl wanted) => acl.Any(entry =>
        entry.Permissions.HasFlag(wanted.Permissions) && (entry.Scheme == "world" || (entry.Scheme, entry.Id) == (wanted.Scheme, wanted.Id)));

    private async Task<List<EffectiveAcl>> FindAllAsync(string key, CancellationToken cancellationToken)
    {
        List<EffectiveAcl> found = [];
        foreach (ZnodePath directory in _directories)
        {
            ZnodePath path = directory / KeptAclPaths.NameOf(key);
            if (await ExistsAsync(directory, cancellationToken) && await tree.GetStoredAsync(path, cancellationToken) is { } acl)
                found.Add(new(path, acl));
        }

        return found;
    }

    private void WarnOfLoss(string znodes, string reason) => warnings.Add(
        $"The ACL of {znodes} could not be kept, so a later value there would have the readers of its parent. {reason} "
        + "Create the znode with its ACL before you store a secret there.");

    private async Task<bool> ExistsAsync(ZnodePath path, CancellationToken cancellationToken) =>
        await tree.GetStoredAsync(path, cancellationToken) is not null;

    private async Task<IReadOnlyList<Acl>?> GetAclToKeepAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        // An open parent counts as public even if it inherits the same readers today, because a later grant reaches only the parent.
        IReadOnlyList<Acl> parent = await tree.GetStoredAsync(path.Parent, cancellationToken) ?? Acl.Open;
        if (await tree.GetStoredAsync(path, cancellationToken) is not { } acl || !AclLookup.Exposes(parent, acl))
            return null;
        if (!AclTree.IsMasked(acl))
            return acl;

        WarnOfLoss(path.Value, "You need the admin permission to copy a digest ACL.");
        return null;
    }

    /// <param name="restored">The ACL from the history, if the change restores the znode.</param>
    private async Task CheckAddedPermissionsAsync(ZnodePath path, EffectiveAcl kept, IReadOnlyList<Acl> restored, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl> acl = await tree.GetStoredAsync(path, cancellationToken) ?? kept.Entries;
        IReadOnlyList<Acl> section = (await tree.GetEffectiveAsync(path.Parent, cancellationToken)).Entries;
        Acl[] added = [.. acl.Where(entry => !Grants(section, entry) && !Grants(restored, entry))];
        bool isUnverified = added.Length > 0 && !await IsGuardedLikeRootAsync(kept.Owner.Parent, cancellationToken);
        bool admitsOutsider = AclLookup.Exposes([.. added.Select(static entry => entry with { Permissions = Permissions.Read })], section);
        if (isUnverified && admitsOutsider)
        {
            throw new CoordinationException(
                ErrorCode.InvalidAcl,
                $"The ACL that was kept for {path} admits a client that may not read its parent, and may be outdated or another client's. "
                + $"Nothing was changed. Correct the ACL of {kept.Owner}, or create {path} with the ACL that it should have.",
                kept.Owner);
        }

        IReadOnlyList<Acl> parent = await tree.GetStoredAsync(path.Parent, cancellationToken) ?? Acl.Open;
        if (isUnverified || (AclLookup.Exposes(acl, parent) && !await tree.ServersInheritAsync(cancellationToken)))
            warnings.Add($"The ACL that was kept for {path} grants more than its parent's. Check that znode's ACL.");
    }

    /// <summary>Beside a protected root, any client may be able to create the directory, and a recursive change of the root misses it.</summary>
    private async Task<bool> IsGuardedLikeRootAsync(ZnodePath directory, CancellationToken cancellationToken)
    {
        if (directory.IsAtOrBelow(stored.Root) || await tree.GetStoredAsync(stored.Root, cancellationToken) is not { } root || AclTree.IsOpen(root))
            return true;

        if (await tree.GetStoredAsync(directory, cancellationToken) is [])
            return false;

        ZnodeAcl guard = await client.GetAclAsync(directory, cancellationToken);
        return guard.Stat.Aversion == 0 && !AclTree.IsMasked(root) && guard.Entries.ToHashSet().SetEquals(HistoryPlacement.ForRevisions(root));
    }

    /// <summary>Follows the history, so that a root without reserved znodes gets none. Other libraries would read them as keys.</summary>
    private async Task<ZnodePath> ChooseDirectoryAsync(CancellationToken cancellationToken)
    {
        bool isInside = stored.Head.Path.IsAtOrBelow(stored.Root)
            || (await new HistoryPlacement(tree, stored.Root).ChooseAsync(cancellationToken)).IsAtOrBelow(stored.Root);
        return isInside ? _directories[0] : _directories[^1];
    }

    private async Task AddAsync(ZnodePath directory, CancellationToken cancellationToken)
    {
        _steps.AddRange(_added.Select(pair => new TransactionStep(OpCode.Create, directory / KeptAclPaths.NameOf(pair.Key), Acl: pair.Value)));
        if (await ExistsAsync(directory, cancellationToken))
            return;

        IReadOnlyList<Acl> root = await tree.GetStoredAsync(stored.Root, cancellationToken) ?? Acl.Open;
        IReadOnlyList<Acl> acl = AclTree.IsOpen(root) || await tree.ServersInheritAsync(cancellationToken) ? Acl.Open : HistoryPlacement.ForRevisions(root);
        _steps.Insert(0, new(OpCode.Create, directory, Acl: acl));

        // The area beside a root also holds the histories of its siblings, so it must not get the root's ACL.
        bool isShared = !directory.IsAtOrBelow(stored.Root) && !AclTree.IsOpen(acl);
        if (!await ExistsAsync(directory.Parent, cancellationToken))
            _steps.Insert(0, new(OpCode.Create, directory.Parent, Acl: isShared ? null : acl));
        if (AclTree.IsMasked(acl))
            Abandon($"You need the admin permission to copy the digest ACL of {stored.Root}.");
    }
}
