using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Finds the current ACL of each znode in a plan, or the ACL that a new znode will get.</summary>
internal sealed class AclLookup(ICoordinationClient client, ConfigurationPlan plan)
{
    private const int MaxInFlight = 256;

    private readonly Dictionary<ZnodePath, IReadOnlyList<Acl>?> _acls = [];
    private readonly HashSet<ZnodePath> _created = [.. plan.Steps.Where(static step => step.Type == OpCode.Create).Select(static step => step.Path)];

    /// <summary>
    /// Returns an ACL for use in a create, or throws if its password hashes are masked. The server masks them for a client without the
    /// admin permission.
    /// </summary>
    public static IReadOnlyList<Acl>? RequireComplete(IReadOnlyList<Acl>? acl, ZnodePath path) =>
        acl?.Any(static entry => entry is { Scheme: "digest", Id: [.., ':', 'x'] }) == true
            ? throw new CoordinationException(ErrorCode.NoAuth, $"You need the admin permission to copy the digest ACL for {path}.", path)
            : acl;

    public static bool IsPublic(IReadOnlyList<Acl> acl) => ReadersOf(acl).Any(static reader => reader.Scheme == "world");

    /// <summary>Whether an ACL grants read permission to an identity that an earlier ACL did not.</summary>
    public static bool AddsReaders(IReadOnlyList<Acl> acl, IReadOnlyList<Acl> earlier) =>
        !IsPublic(earlier) && ReadersOf(acl).Except(ReadersOf(earlier)).Any();

    public async Task LoadAsync(IEnumerable<ZnodePath> paths, CancellationToken cancellationToken)
    {
        foreach (ZnodePath[] group in paths.Chunk(MaxInFlight))
        {
            IReadOnlyList<Acl>?[] acls = await Task.WhenAll(group.Select(path => ReadAsync(path, cancellationToken)));
            for (int i = 0; i < group.Length; i++)
                _acls[group[i]] = acls[i];
        }
    }

    /// <summary>
    /// Returns a znode's ACL. A new key inherits the ACL of its section, so that exactly the same applications can read it.
    /// </summary>
    /// <returns>Null for the client's default.</returns>
    public async Task<IReadOnlyList<Acl>?> GetAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        // ACLs are inherited from as far up as the source's root. With the Spring Cloud layout, the plan's root is a child of that root,
        // such as /config/orders, and must inherit its ACL when it is first created.
        if (!path.IsAtOrBelow(plan.Before.Source.Root))
            return null;

        if (!_acls.TryGetValue(path, out IReadOnlyList<Acl>? acl))
        {
            _acls[path] = acl = path.IsRoot || !_created.Contains(path)
                ? await ReadAsync(path, cancellationToken)
                : plan.Contents.GetValueOrDefault(path)?.Acl ?? await GetAsync(path.Parent, cancellationToken);
        }

        return acl;
    }

    private static IEnumerable<(string? Scheme, string? Id)> ReadersOf(IReadOnlyList<Acl> acl) =>
        acl.Where(static entry => entry.Permissions.HasFlag(Permissions.Read)).Select(static entry => (entry.Scheme, entry.Id));

    private async Task<IReadOnlyList<Acl>?> ReadAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetAclAsync(path, cancellationToken)).Entries;
        }
        catch (ZnodeNotFoundException)
        {
            // The znode is a parent that does not exist yet, or it was just deleted. In the second case, the transaction reports the
            // conflict.
            return null;
        }
    }
}
