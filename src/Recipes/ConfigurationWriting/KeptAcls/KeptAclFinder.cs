using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A key under a root, or without a key, the znode at that path.</summary>
internal readonly record struct KeptAclTarget(ZnodePath Root, string? Key = null);

/// <summary>A kept ACL. An ACL without entries denies this client.</summary>
/// <param name="Znode">The znode that keeps it, with its path on the server.</param>
/// <param name="Path">The same path in the client's chroot, or null if it is outside.</param>
/// <param name="Guard">The nearest ACL that protects the root but not the directory's location, or null if there is none.</param>
/// <param name="HasEnded">Whether the root for which it was kept has been deleted since.</param>
internal sealed record KeptAcl(ZnodeAcl Znode, ZnodePath? Path, ZnodeAcl Directory, IReadOnlyList<Acl>? Guard, bool HasEnded)
{
    public IReadOnlyList<Acl> Entries => Znode.Entries;

    public string Name => Path?.Value ?? $"{Znode.Path} (outside the chroot)";
}

/// <summary>Finds the ACLs that were kept for a key, whichever chroot and root the writer had that removed it. It reads each znode once.</summary>
/// <param name="client">A client that has connected.</param>
/// <param name="sections">The existing znodes by their keys. Each can be another writer's root.</param>
internal sealed class KeptAclFinder(ICoordinationClient client, ILookup<string?, ZnodePath>? sections)
{
    private const int MaxInFlight = 256;

    private readonly (ICoordinationClient Client, ZnodePath Chroot) _server = client.WithoutChroot();
    private readonly Dictionary<ZnodePath, ZnodeAcl?> _znodes = [];

    /// <summary>Reads in batches what <see cref="FindAsync"/> needs.</summary>
    public async Task LoadAsync(IEnumerable<KeptAclTarget> targets, CancellationToken cancellationToken)
    {
        Location[] locations = [.. targets.SelectMany(LocationsOf)];
        await LoadAsync(locations.Select(static location => location.Directory), cancellationToken);
        await LoadAsync(from location in locations where _znodes[location.Directory] is not null select location.Path, cancellationToken);
    }

    /// <returns>The ACLs, newest first. One that denies this client has no known age, and counts as new.</returns>
    public async Task<List<KeptAcl>> FindAsync(KeptAclTarget target, CancellationToken cancellationToken)
    {
        List<KeptAcl> found = [];
        foreach (Location location in LocationsOf(target))
        {
            if (await GetAsync(location.Directory, cancellationToken) is not { } directory || await GetAsync(location.Path, cancellationToken) is not { } znode)
                continue;

            ZnodePath innermost = location.Root.IsAtOrBelow(OnServer(target.Root)) ? location.Root : OnServer(target.Root);
            IReadOnlyList<Acl>? guard = await FindGuardAsync(innermost, directory.Path, cancellationToken);
            bool hasEnded = !await BelongsAsync(directory.Path, location.Root, cancellationToken);
            found.Add(new(znode, InChroot(znode.Path), directory, guard, hasEnded));
        }

        return [.. found.OrderByDescending(static kept => kept.Entries is [] ? long.MaxValue : kept.Znode.Stat.Czxid)];
    }

    /// <summary>Whether a directory is left over from an earlier root at the same path.</summary>
    public async Task<bool> HasEndedAsync(ZnodePath root, ZnodePath directory, CancellationToken cancellationToken) =>
        await GetAsync(OnServer(directory), cancellationToken) is { } znode && !await BelongsAsync(znode.Path, OnServer(root), cancellationToken);

    /// <summary>Tries once to delete a kept ACL, unless the znode that has replaced it is gone again.</summary>
    public async Task DiscardAsync(KeptAcl kept, ZnodePath replacement, CancellationToken cancellationToken)
    {
        try
        {
            await _server.Client.BeginTransaction().Check(OnServer(replacement), 0).Delete(kept.Znode.Path)
                .TryCommitAsync(cancellationToken);
        }
        catch (Exception e) when (e is CoordinationException or OperationCanceledException)
        {
            // The change is committed, and the ACL has no effect while its key exists.
        }
    }

    private async Task<bool> BelongsAsync(ZnodePath directory, ZnodePath root, CancellationToken cancellationToken) =>
        directory.IsAtOrBelow(root) || await GetAsync(root, cancellationToken) switch
        {
            null => false,
            { Entries: [] } => true,
            { Stat: var stat } => await GetAsync(directory / KeptAclPaths.MarkerOf(stat), cancellationToken) is not null,
        };

    private async Task<IReadOnlyList<Acl>?> FindGuardAsync(ZnodePath root, ZnodePath directory, CancellationToken cancellationToken)
    {
        for (ZnodePath path = root; !directory.IsAtOrBelow(path); path = path.Parent)
        {
            if (await GetAsync(path, cancellationToken) is { } acl && !AclTree.IsOpen(acl.Entries))
                return acl.Entries;
        }

        return null;
    }

    private IEnumerable<Location> LocationsOf(KeptAclTarget target) =>
        from view in OuterViews(target).Concat(InnerViews(target.Key ?? ""))
        where view.Key is not null
        from directory in KeptAclPaths.DirectoriesOf(view.Root)
        select new Location(view.Root, directory, view.Key!);

    /// <summary>Returns the key as it is named under its root, and under each ancestor of that root.</summary>
    private IEnumerable<KeptAclTarget> OuterViews(KeptAclTarget target)
    {
        KeptAclTarget view = target with { Root = OnServer(target.Root) };
        for (; !view.Root.IsRoot; view = new(view.Root.Parent, view.Key is null ? view.Root.Name : $"{view.Root.Name}:{view.Key}"))
            yield return view;
        yield return view;
    }

    /// <summary>Returns the key as it is named under each of its sections.</summary>
    private IEnumerable<KeptAclTarget> InnerViews(string key) =>
        from end in Enumerable.Range(0, key.Length)
        where key[end] == ':'
        from section in sections?[key[..end]] ?? []
        select new KeptAclTarget(OnServer(section), key[(end + 1)..]);

    private ZnodePath OnServer(ZnodePath path) => _server.Chroot.IsRoot ? path : new(_server.Chroot.Value + path.Value.TrimEnd('/'));

    private ZnodePath? InChroot(ZnodePath path) =>
        path.IsAtOrBelow(_server.Chroot) ? new ZnodePath("/" + path.Value[_server.Chroot.Value.Length..].TrimStart('/')) : default(ZnodePath?);

    private async Task LoadAsync(IEnumerable<ZnodePath> paths, CancellationToken cancellationToken)
    {
        foreach (ZnodePath[] group in paths.Distinct().Where(path => !_znodes.ContainsKey(path)).Chunk(MaxInFlight))
        {
            foreach ((ZnodePath path, ZnodeAcl? znode) in group.Zip(await Task.WhenAll(group.Select(path => ReadAsync(path, cancellationToken)))))
                _znodes[path] = znode;
        }
    }

    private async ValueTask<ZnodeAcl?> GetAsync(ZnodePath path, CancellationToken cancellationToken) =>
        _znodes.TryGetValue(path, out ZnodeAcl? znode) ? znode : _znodes[path] = await ReadAsync(path, cancellationToken);

    private async Task<ZnodeAcl?> ReadAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            // Most of these znodes are missing, and only this read reports that without an exception.
            return await _server.Client.ExistsAsync(path, cancellationToken) is null ? null : await _server.Client.GetAclAsync(path, cancellationToken);
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
        catch (AccessDeniedException)
        {
            return new(path, [], default);
        }
    }

    private readonly record struct Location(ZnodePath Root, ZnodePath Directory, string Key)
    {
        public ZnodePath Path => Directory / KeptAclPaths.NameOf(Key);
    }
}
