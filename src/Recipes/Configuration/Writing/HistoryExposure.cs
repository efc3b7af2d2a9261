using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Purges the revisions whose old values are readable by an identity that can no longer read their znode.</summary>
/// <remarks>
/// Such a revision is deleted instead of given a stricter ACL. It stores the old values of several znodes under one ACL, and a rollback
/// would apply the stricter ACL to all of them. Earlier revisions are deleted too, because a rollback to them needs the deleted one.
/// </remarks>
internal sealed class HistoryExposure(ICoordinationClient client, ZnodePath root, ZnodePath directory)
{
    private const int MaxInFlight = 256;

    /// <param name="replaced">The znodes of a change that was just committed. For a deleted znode, its last ACL is used.</param>
    /// <returns>A message for the operator, or null if no old value was exposed.</returns>
    public async Task<string?> PurgeAsync(IReadOnlyDictionary<ZnodePath, ZnodeContent>? replaced, CancellationToken cancellationToken)
    {
        string problem = $"Cannot check whether the history of {root} exposes old values.";
        try
        {
            IReadOnlyList<string> names = (await ReadAsync(client.GetChildrenAsync(directory, cancellationToken)))?.Names ?? [];
            List<OldValue>[] revisions = await Task.WhenAll(
                names.Order(StringComparer.Ordinal).Select(name => ReadValuesAsync(directory / name, cancellationToken)));
            OldValue[] values = [.. revisions.SelectMany(static revision => revision)];
            Dictionary<ZnodePath, IReadOnlyList<Acl>?> acls = await ReadAclsAsync(values.Select(static value => value.Znode), cancellationToken);
            OldValue? newest = values.LastOrDefault(value =>
                (acls[value.Znode] ?? replaced?.GetValueOrDefault(value.Znode)?.Acl) is { } current && Exposes(value.Acl, current));
            if (newest is null)
                return null;

            problem = $"Clients that may no longer read {newest.Znode} can still read its old value in {newest.Revision}.";
            int purged = await new ConfigurationHistory(client, root).TrimThroughAsync(newest.Revision, cancellationToken);
            return $"Purged {purged} {(purged == 1 ? "revision" : "revisions")} of {root}, "
                + $"because an old value of {newest.Znode} had more readers than that znode has now.";
        }
        catch (CoordinationException e)
        {
            return $"{problem} Purge the history as a client that may change it. {e.Message}";
        }
    }

    /// <summary>
    /// Whether an identity can read a history record but no longer the znode that it came from. If the server has masked the digests, as it
    /// does for a client without the admin permission, only the user names are compared.
    /// </summary>
    private static bool Exposes(IReadOnlyList<Acl> record, IReadOnlyList<Acl> current)
    {
        static Acl Masked(Acl entry) => entry.Scheme == "digest" ? entry with { Id = $"{entry.Id?.Split(':')[0]}:x" } : entry;

        return record.Concat(current).Any(static entry => entry.Scheme == "digest" && entry == Masked(entry))
            ? AclLookup.AddsReaders([.. record.Select(Masked)], [.. current.Select(Masked)])
            : AclLookup.AddsReaders(record, current);
    }

    /// <returns>Null if the znode does not exist.</returns>
    private static async Task<T?> ReadAsync<T>(ValueTask<T> read)
        where T : class
    {
        try
        {
            return await read;
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
    }

    private async Task<List<OldValue>> ReadValuesAsync(ZnodePath revision, CancellationToken cancellationToken)
    {
        List<OldValue> values = [];
        foreach (string name in (await ReadAsync(client.GetChildrenAsync(revision, cancellationToken)))?.Names ?? [])
        {
            try
            {
                if (await ReadAsync(client.GetAclAsync(revision / name, cancellationToken)) is { } acl
                    && await client.TryGetAsync(revision / name, cancellationToken) is { } part
                    && ZnodeContent.TryDeserialize(root, part.Data) is { } znodes)
                {
                    values.AddRange(from old in znodes where old.Value is { Length: > 0 } select new OldValue(revision, old.Key, acl.Entries));
                }
            }
            catch (AccessDeniedException)
            {
                // This client cannot read the record, so it leaves the check to a client that can.
            }
        }

        return values;
    }

    private async Task<Dictionary<ZnodePath, IReadOnlyList<Acl>?>> ReadAclsAsync(IEnumerable<ZnodePath> paths, CancellationToken cancellationToken)
    {
        Dictionary<ZnodePath, IReadOnlyList<Acl>?> acls = [];
        foreach (ZnodePath[] group in paths.Distinct().Chunk(MaxInFlight))
        {
            foreach ((ZnodePath path, IReadOnlyList<Acl>? acl) in group.Zip(await Task.WhenAll(group.Select(ReadAclAsync))))
                acls[path] = acl;
        }

        return acls;

        async Task<IReadOnlyList<Acl>?> ReadAclAsync(ZnodePath path)
        {
            try
            {
                return (await ReadAsync(client.GetAclAsync(path, cancellationToken)))?.Entries;
            }
            catch (AccessDeniedException)
            {
                // This client can read the old value but not the znode. An empty ACL makes the value count as exposed.
                return [];
            }
        }
    }

    private sealed record OldValue(ZnodePath Revision, ZnodePath Znode, IReadOnlyList<Acl> Acl);
}
