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
    private readonly AclTree _acls = new(client);

    /// <param name="deleted">The znodes that a change has just deleted, with their last ACLs.</param>
    /// <returns>A message for the operator, or null if no old value was exposed.</returns>
    public async Task<string?> PurgeAsync(IEnumerable<KeyValuePair<ZnodePath, ZnodeContent>> deleted, CancellationToken cancellationToken)
    {
        string problem = $"Cannot check whether the history of {root} exposes old values.";
        try
        {
            IReadOnlyList<string> names = (await ReadAsync(client.GetChildrenAsync(directory, cancellationToken)))?.Names ?? [];
            List<OldValue>[] revisions = await Task.WhenAll(
                names.Order(StringComparer.Ordinal).Select(name => ReadValuesAsync(directory / name, cancellationToken)));
            OldValue[] values = [.. revisions.SelectMany(static revision => revision)];
            await _acls.LoadAsync(values.SelectMany(static value => (ZnodePath[])[value.Znode, value.Revision]), cancellationToken);
            foreach ((ZnodePath path, ZnodeContent content) in deleted)
                _acls.Assume(path, content.Acl);

            OldValue? newest = null;
            foreach (OldValue value in values)
                newest = await IsExposedAsync(value, cancellationToken) ? value : newest;
            if (newest is null)
                return null;

            problem = $"Clients that may no longer read {newest.Znode} can still read its old value in {newest.Revision}.";
            int purged = await new ConfigurationHistory(client, root).TrimThroughAsync(newest.Revision, cancellationToken);
            return Invariant($"Purged {purged} {(purged == 1 ? "revision" : "revisions")} of {root}, ")
                + $"because an old value of {newest.Znode} was less protected than that znode is now.";
        }
        catch (CoordinationException e)
        {
            return $"{problem} Purge the history as a client that may change it. {e.Message}";
        }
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
                    values.AddRange(from old in znodes where old.Value is { Length: > 0 } select new OldValue(part.Path, old.Key, acl.Entries));
                }
            }
            catch (AccessDeniedException)
            {
                // This client cannot read the record, so it leaves the check to a client that can.
            }
        }

        return values;
    }

    /// <summary>Checks a value with and without inherited ACLs, because an upgrade or a rollback of the servers changes which applies.</summary>
    private async Task<bool> IsExposedAsync(OldValue value, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl>? stored = await _acls.GetStoredAsync(value.Znode, cancellationToken);
        if (stored is not null && AclLookup.Exposes(value.Acl, stored))
            return true;

        EffectiveAcl key = await _acls.GetEffectiveAsync(value.Znode, cancellationToken);
        if (AclTree.IsOpen(value.Acl))
        {
            EffectiveAcl record = await _acls.GetEffectiveAsync(value.Revision, cancellationToken);
            return AclLookup.Exposes(record.Entries, key.Entries) || GrantWouldExpose(record, key);
        }

        // The record has a copy of an ACL. Once the znode with that ACL is deleted, its ancestors say nothing about the value's readers.
        ZnodePath owner = InheritedAcl.OfRecord(value.Record, value.Acl)?.OwnerOf(value.Znode, root) ?? value.Znode;
        return await _acls.GetStoredAsync(owner, cancellationToken) is not null && AclLookup.Exposes(value.Acl, key.Entries);
    }

    /// <summary>Whether a grant above a protected section would reach the record but not the key. Most grants do not check the history.</summary>
    private bool GrantWouldExpose(EffectiveAcl record, EffectiveAcl key)
    {
        bool isInProtectedSection = key.Owner.IsAtOrBelow(root) && !AclLookup.IsPublic(key.Entries);
        bool inheritsFromAbove = record.Owner != key.Owner && key.Owner.IsAtOrBelow(record.Owner);
        return isInProtectedSection && inheritsFromAbove;
    }

    private sealed record OldValue(ZnodePath Record, ZnodePath Znode, IReadOnlyList<Acl> Acl)
    {
        public ZnodePath Revision => Record.Parent;
    }
}
