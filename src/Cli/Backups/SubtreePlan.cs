using System.Text;
using Coordination.Cli.Applications;
using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Tree;
using PastZnode = Coordination.Server.Tree.Znode;

namespace Coordination.Cli.Backups;

/// <summary>Compares a backed-up subtree with the running ensemble, and lists the writes that restore it. It never deletes.</summary>
/// <param name="overwrite">Whether an existing znode is reset to its backed-up value and ACL.</param>
/// <param name="access">The access that must stay, or null to restore ACLs as they were.</param>
internal sealed class SubtreePlan(ICoordinationClient client, DataTree tree, bool overwrite, CurrentAccess? access)
{
    private const int ReadsInFlight = 64;

    private readonly Queue<(PastZnode Past, ZnodePath Path)> _toCompare = new();

    /// <summary>The ACL for the znodes that were open, if the subtree is restored under a protected znode.</summary>
    public IReadOnlyList<Acl>? DestinationAcl { get; init; }

    /// <summary>The creates and value changes, parents first.</summary>
    public List<BatchedWrite> Writes { get; } = [];

    /// <summary>The ACLs to set. They are set last, because a restored ACL could deny the remaining writes.</summary>
    public List<(ZnodePath Path, Acl[] Acl)> Acls { get; } = [];

    /// <summary>
    /// The parents' sequence counters, which must be raised so that new sequential znodes do not collide with restored ones. This also
    /// covers znodes that an earlier, interrupted restore created.
    /// </summary>
    public SequenceCounters Counters { get; } = new(maxSteps: 10_000_000);

    /// <summary>Existing znodes that differ from the backup and will be overwritten.</summary>
    public List<ZnodePath> Overwritten { get; } = [];

    /// <summary>Existing znodes that differ from the backup but will not be changed.</summary>
    public List<ZnodePath> Kept { get; } = [];

    /// <summary>Znodes whose past ACL or record is not restored, so that today's access stays.</summary>
    public HashSet<ZnodePath> KeptAccess { get; } = [];

    /// <summary>The number of znodes that need no change.</summary>
    public int Unchanged { get; private set; }

    /// <summary>The number of ephemeral znodes in the backup, which are not restored.</summary>
    public int Ephemeral { get; private set; }

    /// <summary>Plans to recreate the missing ancestors of a subtree that is restored in place, with their old values and ACLs.</summary>
    public async Task AddAncestorsAsync(PastZnode top, ZnodePath path, CancellationToken cancellationToken)
    {
        for ((PastZnode past, ZnodePath at) = (top, path); !at.IsRoot; (past, at) = (past.Parent!.Value, at.Parent))
            AddNumber(past, at);

        Stack<BatchedWrite> missing = new();
        for (; !path.IsRoot && !path.Parent.IsRoot && await client.ExistsAsync(path.Parent, cancellationToken) is null; path = path.Parent)
            missing.Push(CreateOf(top = top.Parent!.Value, path.Parent));
        Writes.AddRange(missing);
    }

    /// <summary>Plans the writes for a subtree. Descendants of a missing znode are known to be missing, so they are not read.</summary>
    public async Task AddAsync(PastZnode top, ZnodePath path, ProgressLine progress, CancellationToken cancellationToken)
    {
        AddNumber(top, path);
        _toCompare.Enqueue((top, path));
        while (_toCompare.Count > 0)
        {
            List<(PastZnode Past, ZnodePath Path)> batch = [];
            while (batch.Count < ReadsInFlight && _toCompare.TryDequeue(out (PastZnode, ZnodePath) next))
                batch.Add(next);

            Current?[] current = await Task.WhenAll(batch.Select(item => ReadAsync(item.Path, cancellationToken)));
            for (int i = 0; i < batch.Count; i++)
            {
                if (current[i] is { } existing)
                    AddExisting(batch[i].Past, batch[i].Path, existing);
                else
                    AddMissing(batch[i].Past, batch[i].Path);
            }

            progress.Advance(batch.Count);
        }
    }

    private async Task<Current?> ReadAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.TryGetAsync(path, cancellationToken) is { } znode
                ? new Current(znode.Data, (await client.GetAclAsync(path, cancellationToken)).Entries, znode.Stat.EphemeralOwner != 0)
                : null;
        }
        catch (ZnodeNotFoundException)
        {
            return null;
        }
    }

    private void AddMissing(PastZnode top, ZnodePath path)
    {
        // Use a queue instead of recursion, because a deep tree could overflow the stack.
        Queue<(PastZnode Past, ZnodePath Path)> missing = new([(top, path)]);
        while (missing.TryDequeue(out (PastZnode Past, ZnodePath Path) next))
        {
            if (access?.IsRetiredRecord(next.Path, next.Past.Data.Span) == true)
            {
                KeptAccess.Add(next.Path);
                continue;
            }

            Writes.Add(CreateOf(next.Past, next.Path));
            EnqueueChildren(next.Past, next.Path, missing);
        }
    }

    private void AddExisting(PastZnode past, ZnodePath path, Current current)
    {
        // Leave an existing ephemeral znode unchanged: it belongs to a live session and cannot have children.
        if (current.IsEphemeral)
        {
            Kept.Add(path);
            return;
        }

        (bool keepsValue, bool keepsAcl) = (access?.KeepsValue(path) == true, access?.KeepsAcl(path) == true);
        IReadOnlyList<Acl> acl = keepsAcl ? tree.Acls.Get(past.AclId) : AclOf(past, path);
        (bool hasSameValue, bool hasSameAcl) = (current.Value.Span.SequenceEqual(past.Data.Span), current.Acl.ToHashSet().SetEquals(acl));
        if ((keepsValue && !hasSameValue) || (keepsAcl && !hasSameAcl))
            KeptAccess.Add(path);

        (bool needsValue, bool needsAcl) = (!hasSameValue && !keepsValue, !hasSameAcl && !keepsAcl);
        if (!needsValue && !needsAcl)
            Unchanged++;
        else
            (overwrite ? Overwritten : Kept).Add(path);

        if (overwrite && needsValue)
            Writes.Add(new BatchedWrite(WriteKind.Set, path, past.Data.Span.ToArray()));
        if (overwrite && needsAcl)
            Acls.Add((path, [.. acl]));
        EnqueueChildren(past, path, _toCompare);
    }

    private void EnqueueChildren(PastZnode parent, ZnodePath path, Queue<(PastZnode Past, ZnodePath Path)> queue)
    {
        for (PastZnode? next = parent.FirstChild; next is { } child; next = child.NextSibling)
        {
            // Skip ephemeral znodes, and /zookeeper, which the server manages.
            if (ZnodeOwner.IsSession(child.Stat.EphemeralOwner))
            {
                Ephemeral++;
            }
            else if (!parent.IsRoot || !child.Name.SequenceEqual("zookeeper"u8))
            {
                ZnodePath childPath = path / Encoding.UTF8.GetString(child.Name);
                AddNumber(child, childPath);
                queue.Enqueue((child, childPath));
            }
        }
    }

    /// <summary>
    /// Records the sequence number at the end of a znode's name, so that the parent's counter is raised above it. If the parent's counter
    /// in the backup had not reached that number, the digits are ignored: they are part of an ordinary name, such as a timestamp.
    /// </summary>
    private void AddNumber(PastZnode past, ZnodePath path)
    {
        if (SequenceCounters.NumberOf(path.Name) is { } number && number < past.Parent?.Stat.Cversion)
            Counters.Add(path, number);
    }

    private IReadOnlyList<Acl> AclOf(PastZnode past, ZnodePath path)
    {
        IReadOnlyList<Acl> acl = access?.Adjust(path, tree.Acls.Get(past.AclId)) ?? tree.Acls.Get(past.AclId);
        return acl.SequenceEqual(Acl.Open) ? DestinationAcl ?? acl : acl;
    }

    private BatchedWrite CreateOf(PastZnode past, ZnodePath path)
    {
        long owner = past.Stat.EphemeralOwner;
        return new BatchedWrite(WriteKind.Create, path, past.Data.Span.ToArray(), Options: new CreateOptions
        {
            Acl = AclOf(past, path),
            Kind = owner == ZnodeOwner.Container ? CreateKind.Container : CreateKind.Persistent,
            TimeToLive = ZnodeOwner.IsTimeToLive(owner) ? TimeSpan.FromMilliseconds(ZnodeOwner.TimeToLiveOf(owner)) : null,
        });
    }

    private sealed record Current(ReadOnlyMemory<byte> Value, IReadOnlyList<Acl> Acl, bool IsEphemeral);
}
