using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Keeps the ACL of a protected znode that a change deletes, until a change creates that key or section again.</summary>
internal sealed class KeptAcls(ICoordinationClient client, AclTree tree, StoredConfiguration stored, List<string> warnings)
{
    private const int MaxInFlight = 256;

    private readonly ZnodePath[] _directories = KeptAclPaths.DirectoriesOf(stored.Root);
    private readonly List<TransactionStep> _steps = [];
    private readonly List<ZnodePath> _kept = [];
    private readonly Dictionary<string, IReadOnlyList<Acl>> _added = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<(KeptAcl Acl, ZnodePath Replacement)> _usedElsewhere = [];
    private readonly KeptAclFinder _finder = new(client, stored.Znodes.Keys.ToLookup(stored.Snapshot.GetKey, StringComparer.OrdinalIgnoreCase));

    /// <summary>The operations to commit with the change.</summary>
    public IReadOnlyList<TransactionStep> Steps => _steps;

    /// <summary>Returns the key of a znode under the root, or the name of <c>:extra-keys</c>, which can be protected too.</summary>
    public KeptAclTarget TargetOf(ZnodePath path) => stored.Root.IsAtOrBelow(path) ? new(path) : new(stored.Root, stored.Snapshot.GetKey(path) ?? path.Name);

    /// <summary>Reads in batches what <see cref="FindAsync"/> needs.</summary>
    public Task LoadAsync(IEnumerable<KeptAclTarget> targets, CancellationToken cancellationToken) => _finder.LoadAsync(targets, cancellationToken);

    /// <returns>The ACL that applies, or null if there is none.</returns>
    public async Task<KeptAcl?> FindAsync(KeptAclTarget target, CancellationToken cancellationToken)
    {
        KeptAcl? kept = (await _finder.FindAsync(target, cancellationToken)).Find(static kept => !kept.HasEnded);
        return kept is not { Entries: [] } ? kept : throw new CoordinationException(
            ErrorCode.NoAuth,
            $"You have no permission to use '{InstanceReport.Clean(target.Key ?? target.Root.Value)}', whose ACL is kept in {kept.Name}. "
            + "Nothing was changed. If the key needs no protection, ask an administrator to delete that znode.",
            kept.Path);
    }

    /// <summary>Fills <see cref="Steps"/>. The tree must have the ACLs of the znodes that the change creates.</summary>
    public async Task PrepareAsync(ConfigurationPlan plan, List<TransactionStep> change, CancellationToken cancellationToken)
    {
        // A transaction creates a missing chroot with the client's default ACL.
        bool lacksChroot = stored.Root.IsRoot && stored.Znodes.GetValueOrDefault(stored.Root) is not { Stat.Czxid: not 0 };
        if (lacksChroot && await FindAsync(new(stored.Root), cancellationToken) is { } section)
        {
            throw new CoordinationException(
                ErrorCode.InvalidAcl, $"The chroot is a removed section. Nothing was changed. Create the chroot with the ACL of {section.Name}.", stored.Root);
        }

        List<KeptAcl> replaced = [];
        foreach (TransactionStep step in change)
        {
            if (step.Type == OpCode.Create)
            {
                replaced.AddRange(await UseAsync(step.Path, plan.Contents.GetValueOrDefault(step.Path)?.Acl ?? [], cancellationToken));
            }
            else if (step.Type == OpCode.Delete && TargetOf(step.Path).Key is { } key && await GetAclToKeepAsync(step.Path, cancellationToken) is { } acl)
            {
                _added[key] = acl;
                _kept.Add(step.Path);
            }
        }

        foreach (ZnodePath root in await FindInnerRootsAsync(change, cancellationToken))
            await AdoptAsync(root, cancellationToken);

        KeptAclTarget[] added = [.. _added.Keys.Select(key => new KeptAclTarget(stored.Root, key))];
        await LoadAsync(added, cancellationToken);
        foreach (KeptAclTarget target in added)
            replaced.AddRange(await _finder.FindAsync(target, cancellationToken));
        _steps.AddRange(replaced.Where(IsOwn).Select(static old => old.Path!.Value).Distinct().Select(DeletionOf));
        if (_added.Count > 0)
            await AddAsync(await ChooseDirectoryAsync(cancellationToken), cancellationToken);
    }

    /// <summary>Deletes the used ACLs of other roots after the commit. The transaction cannot reach all of them.</summary>
    public async Task FinishAsync(CancellationToken cancellationToken)
    {
        foreach ((KeptAcl Acl, ZnodePath Replacement)[] batch in _usedElsewhere.Chunk(MaxInFlight))
            await Task.WhenAll(batch.Select(used => _finder.DiscardAsync(used.Acl, used.Replacement, cancellationToken)));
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

    private static TransactionStep DeletionOf(ZnodePath path) => new(OpCode.Delete, path, Version: -1);

    /// <summary>Beside a protected root, any client may be able to create the directory, and a recursive change of the root misses it.</summary>
    private static bool IsGuardedLikeRoot(KeptAcl kept) => kept.Guard is not { } root
        || (kept.Directory is { Entries.Count: > 0, Stat.Aversion: 0 }
            && !AclTree.IsMasked(root)
            && kept.Directory.Entries.ToHashSet().SetEquals(HistoryPlacement.ForRevisions(root)));

    private bool IsOwn(KeptAcl kept) => kept is { HasEnded: false, Path: { } path } && _directories.Contains(path.Parent);

    /// <summary>Checks the ACLs that were kept for a new znode, and returns them.</summary>
    /// <param name="restored">The ACL from the history, if the change restores the znode.</param>
    private async Task<List<KeptAcl>> UseAsync(ZnodePath path, IReadOnlyList<Acl> restored, CancellationToken cancellationToken)
    {
        List<KeptAcl> all = await _finder.FindAsync(TargetOf(path), cancellationToken);
        if (all.Find(static kept => !kept.HasEnded) is { } used)
            await CheckAddedPermissionsAsync(path, used, restored, cancellationToken);
        else if (all.Count > 0 && restored.Count == 0)
            warnings.Add($"The earlier ACL of {path} no longer applies, because its root was deleted. If it holds a secret, set its ACL again.");
        _usedElsewhere.AddRange(from kept in all where !IsOwn(kept) select (kept, path));
        return all;
    }

    /// <summary>Returns the deleted znodes that have kept ACLs beside them.</summary>
    private async Task<List<ZnodePath>> FindInnerRootsAsync(List<TransactionStep> change, CancellationToken cancellationToken)
    {
        ILookup<ZnodePath, ZnodePath> areas = change.Where(static step => step.Type == OpCode.Delete)
            .ToLookup(static step => KeptAclPaths.Beside(step.Path).Parent, static step => step.Path);
        await tree.LoadAsync(areas.Select(static area => area.Key), cancellationToken);
        List<ZnodePath> roots = [];
        foreach (IGrouping<ZnodePath, ZnodePath> area in areas)
        {
            if (await tree.GetStoredAsync(area.Key, cancellationToken) is [_, ..])
                roots.AddRange(area.IntersectBy(await client.NamesAsync(area.Key, cancellationToken), static path => KeptAclPaths.Beside(path).Name));
        }

        return roots;
    }

    /// <summary>Keeps the ACLs of a deleted inner root under this root. They would otherwise end with it.</summary>
    private async Task AdoptAsync(ZnodePath inner, CancellationToken cancellationToken)
    {
        ZnodePath directory = KeptAclPaths.Beside(inner);
        if (await _finder.HasEndedAsync(inner, directory, cancellationToken))
            return;

        bool isComplete = await tree.GetStoredAsync(directory, cancellationToken) is not [];
        IReadOnlyList<string> names = isComplete ? await client.NamesAsync(directory, cancellationToken) : [];
        foreach (string key in names.Select(KeptAclPaths.KeyOf).OfType<string>())
        {
            KeptAcl? kept = (await _finder.FindAsync(new(inner, key), cancellationToken)).Find(static kept => !kept.HasEnded);
            if (kept is not { Entries: [_, ..] } || AclTree.IsMasked(kept.Entries) || !IsGuardedLikeRoot(kept))
                isComplete = false;
            else if (_added.TryAdd($"{TargetOf(inner).Key}:{key}", kept.Entries))
                _kept.Add(inner);
        }

        if (!isComplete)
            WarnOfLoss($"a removed key under {inner}", $"It cannot be copied from {directory}.");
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

    private async Task CheckAddedPermissionsAsync(ZnodePath path, KeptAcl kept, IReadOnlyList<Acl> restored, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl> acl = await tree.GetStoredAsync(path, cancellationToken) ?? kept.Entries;
        EffectiveAcl visible = await tree.GetEffectiveAsync(path.Parent, cancellationToken);
        IReadOnlyList<Acl> section = visible.IsOpen ? kept.Guard ?? Acl.Open : visible.Entries;
        Acl[] added = [.. acl.Where(entry => !Grants(section, entry) && !Grants(restored, entry))];
        bool isUnverified = added.Length > 0 && !IsGuardedLikeRoot(kept);
        bool admitsOutsider = AclLookup.Exposes([.. added.Select(static entry => entry with { Permissions = Permissions.Read })], section);
        if (isUnverified && admitsOutsider)
        {
            throw new CoordinationException(
                ErrorCode.InvalidAcl,
                $"The ACL that was kept for {path} admits a client that may not read its parent, and may be outdated or another client's. "
                + $"Nothing was changed. Correct the ACL of {kept.Name}, or create {path} with the ACL that it should have.",
                kept.Path);
        }

        IReadOnlyList<Acl> parent = await tree.GetStoredAsync(path.Parent, cancellationToken) ?? Acl.Open;
        if (isUnverified || (AclLookup.Exposes(acl, parent) && !await tree.ServersInheritAsync(cancellationToken)))
            warnings.Add($"The ACL that was kept for {path} grants more than its parent's. Check that znode's ACL.");
    }

    /// <summary>Follows the history, so that a root without reserved znodes gets none. Other libraries would read them as keys.</summary>
    private async Task<ZnodePath> ChooseDirectoryAsync(CancellationToken cancellationToken)
    {
        bool isInside = stored.Head.Path.IsAtOrBelow(stored.Root)
            || (await new HistoryPlacement(tree, stored.Root).ChooseAsync(cancellationToken)).IsAtOrBelow(stored.Root);
        return isInside || await tree.GetStoredAsync(_directories[^1], cancellationToken) is [] ? _directories[0] : _directories[^1];
    }

    private async Task AddAsync(ZnodePath directory, CancellationToken cancellationToken)
    {
        _steps.AddRange(_added.Select(pair => new TransactionStep(OpCode.Create, directory / KeptAclPaths.NameOf(pair.Key), Acl: pair.Value)));
        bool hasEnded = await _finder.HasEndedAsync(stored.Root, directory, cancellationToken);
        if (!hasEnded && await ExistsAsync(directory, cancellationToken))
            return;

        IReadOnlyList<Acl> root = await tree.GetStoredAsync(stored.Root, cancellationToken) ?? Acl.Open;
        IReadOnlyList<Acl> acl = AclTree.IsOpen(root) || await tree.ServersInheritAsync(cancellationToken) ? Acl.Open : HistoryPlacement.ForRevisions(root);
        _steps.Insert(0, new(OpCode.Create, directory, Acl: acl));
        if (!directory.IsAtOrBelow(stored.Root))
            _steps.Add(new(OpCode.Create, directory / KeptAclPaths.MarkerOf(stored.Znodes[stored.Root].Stat), Acl: acl));
        if (hasEnded)
            _steps.InsertRange(0, (await client.NamesAsync(directory, cancellationToken)).Select(name => directory / name).Append(directory).Select(DeletionOf));

        // The area beside a root also holds the histories of its siblings, so it must not get the root's ACL.
        bool isShared = !directory.IsAtOrBelow(stored.Root) && !AclTree.IsOpen(acl);
        if (!await ExistsAsync(directory.Parent, cancellationToken))
            _steps.Insert(0, new(OpCode.Create, directory.Parent, Acl: isShared ? null : acl));
        if (AclTree.IsMasked(acl))
            Abandon($"You need the admin permission to copy the digest ACL of {stored.Root}.");
    }
}
