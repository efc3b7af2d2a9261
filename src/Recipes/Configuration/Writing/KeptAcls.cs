using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Keeps the ACL of a protected znode that a change deletes, until a change creates that key or section again.</summary>
internal sealed class KeptAcls(AclTree tree, StoredConfiguration stored, List<string> warnings)
{
    private readonly ZnodePath _directory = KeptAclPaths.DirectoryOf(stored.Root);
    private readonly List<TransactionStep> _steps = [];
    private readonly List<ZnodePath> _kept = [];

    /// <summary>The operations to commit with the change.</summary>
    public IReadOnlyList<TransactionStep> Steps => _steps;

    /// <summary>Returns the key of a znode, or the name of <c>:extra-keys</c>, which can be protected too.</summary>
    public string KeyOf(ZnodePath path) => stored.Snapshot.GetKey(path) ?? path.Name;

    public ZnodePath PathOf(string key) => KeptAclPaths.Of(stored.Root, key);

    /// <summary>Reads in batches what <see cref="FindAsync"/> needs.</summary>
    public async Task LoadAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        if (await ExistsAsync(_directory, cancellationToken))
            await tree.LoadAsync(keys.Select(PathOf), cancellationToken);
    }

    /// <returns>Null if no ACL is kept for the key.</returns>
    public async Task<IReadOnlyList<Acl>?> FindAsync(string key, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl>? acl = await ExistsAsync(_directory, cancellationToken) ? await tree.GetStoredAsync(PathOf(key), cancellationToken) : null;
        return acl is not [] ? acl : throw new CoordinationException(
            ErrorCode.NoAuth,
            $"You have no permission to use '{InstanceReport.Clean(key)}', whose ACL is kept in {PathOf(key)}. Nothing was changed.",
            PathOf(key));
    }

    /// <summary>Fills <see cref="Steps"/>. The tree must have the ACLs of the znodes that the plan creates.</summary>
    public async Task PrepareAsync(ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        HashSet<ZnodePath> obsolete = [];
        Dictionary<ZnodePath, IReadOnlyList<Acl>> added = [];
        foreach (TransactionStep step in plan.Steps.Where(step => step.Path != stored.Root))
        {
            if (step.Type == OpCode.Create && await FindAsync(KeyOf(step.Path), cancellationToken) is { } used)
            {
                obsolete.Add(PathOf(KeyOf(step.Path)));
                await WarnOfAddedReadersAsync(step.Path, await tree.GetStoredAsync(step.Path, cancellationToken) ?? used, cancellationToken);
            }
            else if (step.Type == OpCode.Delete && await GetAclToKeepAsync(step.Path, cancellationToken) is { } acl)
            {
                added[PathOf(KeyOf(step.Path))] = acl;
                _kept.Add(step.Path);
            }
        }

        await tree.LoadAsync(added.Keys, cancellationToken);
        foreach (ZnodePath path in obsolete.Union(added.Keys))
        {
            if (await ExistsAsync(path, cancellationToken))
                _steps.Add(new(OpCode.Delete, path, Version: -1));
        }

        _steps.AddRange(added.Select(static pair => new TransactionStep(OpCode.Create, pair.Key, Acl: pair.Value)));
        if (added.Count > 0 && !await ExistsAsync(_directory, cancellationToken))
            await AddDirectoryAsync(cancellationToken);
    }

    /// <summary>Lets the change proceed without <see cref="Steps"/>, because it must always be possible to remove a secret.</summary>
    public void Abandon(string reason)
    {
        if (_kept.Count > 0)
            WarnOfLoss(_kept.Count == 1 ? _kept[0].Value : Invariant($"{_kept[0]} and {_kept.Count - 1} more"), reason);
        _steps.Clear();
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

    /// <summary>Without inherited ACLs, the history area of a chroot can be open, so another client may have planted the znode.</summary>
    private async Task WarnOfAddedReadersAsync(ZnodePath path, IReadOnlyList<Acl> acl, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl> parent = await tree.GetStoredAsync(path.Parent, cancellationToken) ?? Acl.Open;
        if (AclLookup.Exposes(acl, parent) && !await tree.ServersInheritAsync(cancellationToken))
            warnings.Add($"The ACL that was kept for {path} admits readers that its parent does not. Check that znode's ACL.");
    }

    private async Task AddDirectoryAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl> root = await tree.GetStoredAsync(stored.Root, cancellationToken) ?? Acl.Open;
        IReadOnlyList<Acl> acl = AclTree.IsOpen(root) || await tree.ServersInheritAsync(cancellationToken) ? Acl.Open : HistoryPlacement.ForRevisions(root);
        _steps.Insert(0, new(OpCode.Create, _directory, Acl: acl));
        if (!await ExistsAsync(_directory.Parent, cancellationToken))
            _steps.Insert(0, new(OpCode.Create, _directory.Parent, Acl: acl));
        if (AclTree.IsMasked(acl))
            Abandon($"You need the admin permission to copy the digest ACL of {stored.Root}.");
    }
}
