using System.Globalization;
using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Reads and writes the revisions of one configuration subtree. Each revision stores the values that it replaced.</summary>
internal sealed class ConfigurationHistory(ICoordinationClient client, ZnodePath root)
{
    public const int Kept = 50;

    private const int ListedKeys = 10;

    /// <summary>
    /// Reads the znode whose children are the revisions. If clients with different chroots have each created one, the one in the deepest
    /// chroot is used, because all of those clients can reach it.
    /// </summary>
    public async Task<HistoryHead> ReadHeadAsync(CancellationToken cancellationToken)
    {
        HistoryHead? used = null;
        foreach (ZnodePath path in RolloutPaths.AllOf(RolloutPaths.History, root))
        {
            HistoryHead? head = await TryReadHeadAsync(path, cancellationToken);
            if (used is not null && head is { Stat.NumChildren: > 0 })
                return used with { Warning = $"{root} has a second history at {path}, which is not used. Purging the history empties both." };
            used ??= head;
        }

        return used ?? new(RolloutPaths.Of(RolloutPaths.History, root));
    }

    /// <summary>Returns the transaction operations that add a change to the history.</summary>
    /// <param name="current">The configuration before the change.</param>
    /// <param name="head">The history to add to, which need not exist.</param>
    /// <param name="acls">The ACLs, including those of the znodes that the change creates.</param>
    public async Task<PendingRevision> PrepareAsync(
        StoredConfiguration current,
        HistoryHead head,
        ConfigurationCommit commit,
        string author,
        string? message,
        AclTree acls,
        CancellationToken cancellationToken)
    {
        var placement = new HistoryPlacement(acls, root);
        IReadOnlyList<Acl>? acl = await placement.GetRevisionAclAsync(head, cancellationToken);
        bool inherits = acl is not null && AclTree.IsOpen(acl);
        List<TransactionStep> steps = [];
        int purged = 0;
        if (head.Stat is null && await client.ExistsAsync(head.Path.Parent, cancellationToken) is null)
            steps.Add(new(OpCode.Create, head.Path.Parent, Acl: inherits ? Acl.Open : null));
        if (head.Stat is not null && acl is not null && await placement.RootHasOwnAclAsync(cancellationToken))
            purged = await RestrictAsync(head.Path, acl, cancellationToken);

        bool followsGap = head.HasGap(current);
        long number = (head.State?.Revision ?? 0) + (followsGap ? 2 : 1);
        int growth = commit.Plan.Steps.Sum(static step => step.Type switch { OpCode.Create => 1, OpCode.Delete => -1, _ => 0 });
        bool inheritsRootAcl = await placement.InheritsRootAclAsync(head, cancellationToken);
        byte[] state = JsonSerializer.SerializeToUtf8Bytes(
            new HistoryState(number, current.Zxid, current.Znodes.Count + growth, current.Source.Layout, inheritsRootAcl),
            HistoryJson.Default.HistoryState);
        steps.Add(new(head.Stat is null ? OpCode.Create : OpCode.SetData, head.Path, state, head.Stat?.Version ?? 0, acl));

        string[] keys = [.. commit.Changes.Take(ListedKeys).Select(static change => InstanceReport.Clean(change.Key))];
        var entry = new HistoryEntry(Guid.NewGuid(), followsGap, author, message, keys, commit.Changes.Count, Undo: commit.Plan.Undo);
        ZnodePath path = head.PathOf(number);
        steps.Add(new(OpCode.Create, path, JsonSerializer.SerializeToUtf8Bytes(entry, HistoryJson.Default.HistoryEntry), Acl: acl));

        // Store the old values in one child per distinct ACL, so that each value keeps the ACL of the znode that held it.
        int? sharedLevel = inherits ? InheritedAcl.From(await acls.GetEffectiveAsync(head.Path, cancellationToken), root).Level : null;
        (IReadOnlyList<Acl>? Acl, string Suffix) ProtectionOf(ZnodeContent content) =>
            content.Inherited is { } inherited && inherited.Level != sharedLevel && !AclLookup.IsPublic(inherited.Entries)
                ? (inherited.Entries, inherited.Suffix)
                : (content.Acl ?? acl, "");

        foreach ((int index, var group) in commit.Replaced.GroupBy(pair => TextOf(ProtectionOf(pair.Value))).Index())
        {
            (ZnodePath first, ZnodeContent content) = group.First();
            (IReadOnlyList<Acl>? partAcl, string suffix) = ProtectionOf(content);
            steps.Add(new(
                OpCode.Create,
                path / (index.ToString(CultureInfo.InvariantCulture) + suffix),
                ZnodeContent.Serialize(root, group),
                Acl: AclLookup.RequireComplete(partAcl, first)));
        }

        return new(head, number, entry.Id, steps, purged);
    }

    /// <summary>Whether the servers have committed a revision.</summary>
    public async Task<bool> ContainsAsync(PendingRevision revision, CancellationToken cancellationToken)
    {
        await client.SyncAsync(root, cancellationToken);
        Znode? znode = await client.TryGetAsync(revision.Head.PathOf(revision.Number), cancellationToken);
        return HistoryJson.TryRead(znode, HistoryJson.Default.HistoryEntry)?.Id == revision.Id;
    }

    /// <summary>Lists the revisions, newest first. The list ends at the first revision that is missing.</summary>
    public async Task<List<ConfigurationRevision>> ListAsync(StoredConfiguration stored, CancellationToken cancellationToken)
    {
        HistoryHead head = stored.Head;
        if (head.Problem is { } problem)
            throw problem;
        if (head.State is not { Revision: var number })
            return [];

        List<ConfigurationRevision> revisions = head.HasGap(stored) ? [new() { Number = number + 1, Kind = ConfigurationRevisionKind.Gap }] : [];
        for (int count = 0; count < Kept && await client.TryGetAsync(head.PathOf(number), cancellationToken) is { } znode; count++)
        {
            HistoryEntry entry = HistoryJson.TryRead(znode, HistoryJson.Default.HistoryEntry) ?? throw Damaged(znode.Path);
            revisions.Add(new()
            {
                Number = number--,
                Kind = ConfigurationRevisionKind.Change,
                Time = DateTimeOffset.FromUnixTimeMilliseconds(entry.Origin?.Time ?? znode.Stat.Ctime),
                Zxid = entry.Origin?.Zxid ?? znode.Stat.Czxid,
                Author = entry.Author,
                Message = entry.Message,
                Keys = entry.Keys,
                KeyCount = entry.KeyCount,
                Undo = entry.Undo,
            });
            if (entry.FollowsGap)
                revisions.Add(new() { Number = number--, Kind = ConfigurationRevisionKind.Gap });
        }

        // The newest revision's record is missing, so no rollback is possible.
        if (number == head.State.Revision)
            return [];

        revisions.Add(new() { Number = number, Kind = ConfigurationRevisionKind.Start });
        return revisions;
    }

    /// <summary>Returns the znode contents to restore in order to undo the given changes.</summary>
    /// <param name="changes">The revision numbers of the changes, newest first.</param>
    public async Task<Dictionary<ZnodePath, ZnodeContent>> ReadReplacedAsync(
        HistoryHead head, IEnumerable<long> changes, CancellationToken cancellationToken)
    {
        Dictionary<ZnodePath, ZnodeContent> contents = [];
        foreach (ZnodePath revision in changes.Select(head.PathOf))
        {
            // Reject a revision if one of its children was deleted or rewritten. A rollback would otherwise restore a state that never
            // existed.
            ZnodeChildren parts = await client.GetChildrenAsync(revision, cancellationToken);
            if (parts.Names.Count == 0 || parts.Stat.Cversion != parts.Names.Count)
                throw Damaged(revision);

            HistoryEntry? entry = HistoryJson.TryRead(await client.TryGetAsync(revision, cancellationToken), HistoryJson.Default.HistoryEntry);
            long zxid = entry?.Origin?.Zxid ?? parts.Stat.Czxid;
            foreach (ZnodePath path in parts.Names.Select(revision.Child))
            {
                IReadOnlyList<Acl> acl = (await client.GetAclAsync(path, cancellationToken)).Entries;
                InheritedAcl? inherited = InheritedAcl.OfRecord(path, acl);
                acl = inherited is null ? acl : Acl.Open;
                Znode? part = await client.TryGetAsync(path, cancellationToken);
                if (part is not { Stat.Version: 0 } || ZnodeContent.TryDeserialize(root, part.Data) is not { } znodes)
                    throw Damaged(path);

                // Changes are read newest first, so each znode ends up with its oldest data. It keeps its most recent ACL, unless that ACL
                // would let more clients read the old data.
                foreach ((ZnodePath znode, byte[]? data) in znodes)
                {
                    IReadOnlyList<Acl> last = contents.GetValueOrDefault(znode)?.Acl ?? acl;
                    contents[znode] = data is null
                        ? ZnodeContent.Missing
                        : new(data, AclLookup.AddsReaders(last, acl) ? acl : last, zxid) { Inherited = inherited };
                }
            }
        }

        return contents;
    }

    /// <summary>Deletes all but the newest revisions, oldest first.</summary>
    /// <returns>The number of revisions that were deleted.</returns>
    public Task<int> TrimAsync(ZnodePath directory, int keep, CancellationToken cancellationToken) =>
        DeleteAsync(directory, names => names.SkipLast(keep), cancellationToken);

    /// <summary>Deletes a revision and all earlier ones, oldest first.</summary>
    /// <returns>The number of revisions that were deleted.</returns>
    public Task<int> TrimThroughAsync(ZnodePath revision, CancellationToken cancellationToken) =>
        DeleteAsync(revision.Parent, names => names.Where(name => string.CompareOrdinal(name, revision.Name) <= 0), cancellationToken);

    private async Task<int> DeleteAsync(ZnodePath directory, Func<IEnumerable<string>, IEnumerable<string>> select, CancellationToken cancellationToken)
    {
        int deleted = 0;
        foreach (string name in select((await NamesAsync(directory, cancellationToken)).Order(StringComparer.Ordinal)))
        {
            ZnodePath revision = directory / name;
            IZnodeTransaction transaction = client.BeginTransaction();
            foreach (string part in await NamesAsync(revision, cancellationToken))
                transaction.Delete(revision / part);

            // Another writer may have deleted it first.
            TransactionOutcome outcome = await transaction.Delete(revision).TryCommitAsync(cancellationToken);
            if (outcome.Committed)
                deleted++;
            else if (outcome.Error != ErrorCode.NoNode || await client.ExistsAsync(revision, cancellationToken) is not null)
                throw new CoordinationException(outcome.Error, $"The server rejected the deletion of {revision}: {outcome.Error}.", revision);
        }

        return deleted;
    }

    private static string TextOf((IReadOnlyList<Acl>? Acl, string Suffix) part) =>
        part.Suffix + string.Join('\n', (part.Acl ?? []).Select(static entry => $"{entry.Permissions} {entry.Scheme} {entry.Id}"));

    public static InvalidDataException Damaged(ZnodePath path) =>
        new(OneLine($"The history at {path} is damaged. To start a new history, delete that znode with its children."));

    private async Task<HistoryHead?> TryReadHeadAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            if (await client.TryGetAsync(path, cancellationToken) is not { } znode)
                return null;

            // An administrator can create the directory without data, to choose its ACL.
            HistoryState? state = HistoryJson.TryRead(znode, HistoryJson.Default.HistoryState);
            return state is null && !znode.Data.IsEmpty
                ? new(path, znode.Stat, Problem: Damaged(path))
                : new HistoryHead(path, znode.Stat, state).With(await client.GetChildrenAsync(path, cancellationToken));
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
        catch (AccessDeniedException e)
        {
            return new(path, Problem: e);
        }
    }

    /// <summary>
    /// If the configuration root has a restricted ACL but its history is still public, as is common after a first import, deletes all
    /// revisions and restricts the history. Public revisions could reveal current secrets, or could have been forged.
    /// </summary>
    /// <returns>The number of revisions that were deleted.</returns>
    private async Task<int> RestrictAsync(ZnodePath directory, IReadOnlyList<Acl> acl, CancellationToken cancellationToken)
    {
        static bool IsOpen(IReadOnlyList<Acl> entries) =>
            entries.Any(static entry => entry.Scheme == "world" && entry.Permissions.HasFlag(Permissions.Admin));

        if (IsOpen(acl) || !IsOpen((await client.GetAclAsync(directory, cancellationToken)).Entries))
            return 0;

        // Set the ACL last. If the purge is interrupted, the directory is still open, so the next change repeats the purge.
        int purged = await TrimAsync(directory, keep: 0, cancellationToken);
        await client.SetAclAsync(directory, acl, expectedVersion: null, cancellationToken);
        return purged;
    }

    private async Task<IReadOnlyList<string>> NamesAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetChildrenAsync(path, cancellationToken)).Names;
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
    }
}

/// <summary>A revision, the operations that create it, and the number of unprotected revisions that were deleted first.</summary>
internal sealed record PendingRevision(HistoryHead Head, long Number, Guid Id, List<TransactionStep> Steps, int Purged);
