using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The ACL that governs a znode on a server with inherited ACLs, and the znode that stores it.</summary>
internal sealed record EffectiveAcl(ZnodePath Owner, IReadOnlyList<Acl> Entries)
{
    /// <summary>Stands for a znode that has no protected ancestor in the client's chroot.</summary>
    public static EffectiveAcl None { get; } = new(ZnodePath.Root, Acl.Open);

    public bool IsOpen => AclTree.IsOpen(Entries);

    /// <summary>Whether the owner denies this client, so that the entries are unknown.</summary>
    public bool IsUnreadable => Entries.Count == 0;

    /// <summary>The identities that may read, without password hashes.</summary>
    public IEnumerable<string> Readers => Entries.Where(static entry => entry.Permissions.HasFlag(Permissions.Read))
        .Select(static entry => $"{entry.Scheme}:{(entry.Scheme == "digest" ? entry.Id?.Split(':')[0] : entry.Id)}");

    public bool IsPublic => Readers.Contains("world:anyone", StringComparer.Ordinal);
}

/// <summary>Reads stored ACLs, each once, and derives the inherited ones, which <c>getACL</c> does not return.</summary>
internal sealed class AclTree(ICoordinationClient client)
{
    private const int MaxInFlight = 256;

    private readonly Dictionary<ZnodePath, IReadOnlyList<Acl>?> _stored = [];
    private EnsembleServer[]? _servers;

    public static bool IsOpen(IReadOnlyList<Acl> acl) => acl.SequenceEqual(Acl.Open);

    /// <summary>Whether the server has hidden the password hashes, as it does from a client without the admin permission.</summary>
    public static bool IsMasked(IReadOnlyList<Acl> acl) => acl.Any(static entry => entry is { Scheme: "digest", Id: [.., ':', 'x'] });

    public static bool IsInheritedOn(EnsembleServer server) => server.Metrics.GetValueOrDefault("zk_inherit_acls") == "1";

    /// <summary>Whether every server that answers confirms that it enforces inherited ACLs.</summary>
    public async Task<bool> ServersInheritAsync(CancellationToken cancellationToken) =>
        (_servers ??= await AskServersAsync(cancellationToken)) is [_, ..] servers && servers.All(IsInheritedOn);

    /// <summary>Whether a server is known not to enforce inherited ACLs. A Coordination server that withholds its metrics may enforce them.</summary>
    public async Task<bool> ServerLacksInheritanceAsync(CancellationToken cancellationToken) =>
        (_servers ??= await AskServersAsync(cancellationToken)).Any(static server =>
            server.Metrics.Count > 0 ? !IsInheritedOn(server) : server.Version?.Contains("coordination", StringComparison.Ordinal) == false);

    /// <summary>Sets the ACL of a znode that is about to be created, or that was just deleted.</summary>
    public void Assume(ZnodePath path, IReadOnlyList<Acl>? acl) => _stored[path] = acl;

    /// <summary>Reads in batches all that <see cref="FindAsync"/> needs for these paths, which would otherwise cost a round trip per znode.</summary>
    public async Task LoadAsync(IEnumerable<ZnodePath> paths, CancellationToken cancellationToken)
    {
        foreach (ZnodePath[] group in paths.SelectMany(SelfAndAncestors).Distinct().Where(path => !_stored.ContainsKey(path)).Chunk(MaxInFlight))
        {
            IReadOnlyList<Acl>?[] acls = await Task.WhenAll(group.Select(path => ReadAsync(path, cancellationToken)));
            for (int i = 0; i < group.Length; i++)
                _stored[group[i]] = acls[i];
        }
    }

    /// <returns>Null if the znode does not exist, and an empty list if this client may not read it.</returns>
    public async Task<IReadOnlyList<Acl>?> GetStoredAsync(ZnodePath path, CancellationToken cancellationToken) =>
        _stored.TryGetValue(path, out IReadOnlyList<Acl>? acl) ? acl : _stored[path] = await ReadAsync(path, cancellationToken);

    /// <summary>Finds the nearest ACL other than the open one, at or above a path that need not exist.</summary>
    /// <returns>An ACL that is open, governing or unreadable.</returns>
    public async Task<EffectiveAcl> FindAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        for (ZnodePath owner = path; ; owner = owner.Parent)
        {
            IReadOnlyList<Acl> acl = await GetStoredAsync(owner, cancellationToken) ?? Acl.Open;
            if (!IsOpen(acl))
                return new(owner, acl);
            if (owner.IsRoot)
                return EffectiveAcl.None;
        }
    }

    /// <summary>Finds the ACL of a znode that this client can use. An ancestor that denies the client cannot be governing such a znode.</summary>
    public async Task<EffectiveAcl> GetEffectiveAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        EffectiveAcl nearest = await FindAsync(path, cancellationToken);
        return nearest.IsUnreadable && nearest.Owner != path ? EffectiveAcl.None : nearest;
    }

    private static IEnumerable<ZnodePath> SelfAndAncestors(ZnodePath path)
    {
        yield return path;
        while (!path.IsRoot)
            yield return path = path.Parent;
    }

    private async Task<EnsembleServer[]> AskServersAsync(CancellationToken cancellationToken)
    {
        try
        {
            EnsembleStatus status = await client.GetEnsembleStatusAsync(new() { IncludeMetrics = true }, cancellationToken);
            return [.. status.Servers.Where(static server => server.Problem is null)];
        }
        catch (NotSupportedException)
        {
            return [];
        }
    }

    private async Task<IReadOnlyList<Acl>?> ReadAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetAclAsync(path, cancellationToken)).Entries;
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
        catch (AccessDeniedException)
        {
            return [];
        }
    }
}
