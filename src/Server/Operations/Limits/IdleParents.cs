using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Tracks the containers that a <see cref="QueueEntry"/> has created, and decides when the leader deletes the empty ones. Times are monotonic
/// milliseconds. The periodic scan deletes any container that is not tracked here.
/// </summary>
/// <remarks>
/// A parent is not deleted with its last child, because kazoo creates a lock's parent and its contender in separate round trips.
/// </remarks>
internal sealed class IdleParents(QuotaTable quotas, PendingChanges pending)
{
    public const int Wait = 1000;

    /// <summary>The wait of a parent that has had several children, so that a lock that is used now and then keeps its parent.</summary>
    public const int ReusedWait = 10_000;

    /// <summary>The wait of every parent while memory or a large quota is running out.</summary>
    public const int UrgentWait = 100;

    /// <summary>How long a due parent waits for others, so that the deletions share a transaction and an fsync.</summary>
    public const int BatchWait = 250;

    private const int BatchCount = 256;

    private readonly Dictionary<string, Parent> _parents = new(StringComparer.Ordinal);

    // An empty parent that was not adopted is in one of these lists, which are in order of IdleSince.
    private readonly LinkedList<Parent> _usedOnce = new();
    private readonly LinkedList<Parent> _reused = new();
    private readonly LinkedList<Parent> _due = new();

    private readonly Dictionary<Quota, Share> _shares = [];

    // A quota counts only committed znodes, so a deleted parent stays in its share until the deletion is applied.
    private readonly Queue<(Zxid Zxid, Quota Quota)> _deleted = new();
    private long _bytes;

    public bool HasIdle => _usedOnce.Count + _reused.Count + _due.Count > 0;

    /// <summary>Whether this server deletes idle parents. Otherwise it tracks none.</summary>
    public bool IsEnabled { get; set; }

    /// <summary>Starts tracking a container, unless the tracked ones already take an eighth of the memory that the tree may use.</summary>
    public void Track(string path, long czxid)
    {
        if (IsEnabled && _bytes < pending.Growth.Limit.Bytes / 8 && _parents.TryAdd(path, new(path, czxid)))
            _bytes += SizeOf(path);
    }

    /// <summary>
    /// Takes over the containers under quotas, which an earlier leader may have left and which must not cost a lock. They may have another
    /// use, so they are due only when their quota is full.
    /// </summary>
    public void Adopt(DataTree tree, long now)
    {
        int left = quotas.IsEmpty ? 0 : 50_000;
        foreach (Znode container in tree.Indexes.Containers)
        {
            if (left-- == 0)
                break;
            if (container is not { Stat.Cversion: > 0, Data.Length: 0, Path: var path } || quotas.Find(path) is null)
                continue;
            Track(path, container.Stat.Czxid);
            Find(path)?.IsAdopted = true;
            Review(path, now);
        }
    }

    /// <summary>Notes the parents that a proposal has emptied, used or deleted.</summary>
    public void Proposed(TransactionRecord record, long now)
    {
        if (_parents.Count == 0)
            return;

        switch (record)
        {
            case CreateTransaction create:
                Review(ParentOf(create.Path), now);
                break;
            case DeleteTransaction delete:
                Review(ParentOf(delete.Path), now, hasWaited: Review(delete.Path, now));
                break;
            case CloseSessionTransaction { Paths: { } paths }:
                foreach (string path in paths)
                    Review(ParentOf(path), now);
                break;
            case MultiTransaction { Failed: false } multi:
                for (int i = 0; i < multi.Records.Count; i++)
                    Proposed(multi.Records[i], now);
                break;
        }
    }

    public void Settle(Zxid applied)
    {
        while (_deleted.TryPeek(out (Zxid Zxid, Quota Quota) oldest) && oldest.Zxid <= applied)
            Count(_deleted.Dequeue().Quota, -1);
    }

    /// <summary>Makes a quota's idle parents due at once, and returns how many of its znodes are therefore about to be deleted.</summary>
    public int Reclaim(Quota quota)
    {
        if (!_shares.TryGetValue(quota, out Share? share))
            return 0;

        // The order only decides which deletions share a transaction. Every one of these parents is empty.
        foreach (Parent parent in share.Waiting)
            Move(parent, _due);
        share.Waiting.Clear();
        return share.Znodes;
    }

    /// <summary>When the next batch of deletions should start.</summary>
    public long NextAt(long now, bool isUrgent) =>
        _due.Count > 0 ? now : Math.Min(DueAt(_usedOnce, isUrgent), DueAt(_reused, isUrgent)) + BatchWait;

    /// <summary>Validates the deletion of some due parents as one transaction. Returns null if none is due.</summary>
    public MultiTransaction? PrepareDeletion(long now, bool isUrgent)
    {
        List<TransactionRecord> deletes = [];
        while (deletes.Count < BatchCount && NextDue(now, isUrgent) is { } parent)
        {
            // A parent that was given data or another ACL has another use now.
            ZnodeView znode = pending.Find(parent.Path);
            if (znode is not { Exists: true, ChildCount: 0, Stat: { Version: 0, Aversion: 0 } } || znode.Stat.Czxid != parent.Czxid)
            {
                Forget(parent);
                continue;
            }

            pending.Budget.TakeParts(1);
            if (pending.Budget.TakeChange(parent.Path) != ErrorCode.Ok)
            {
                if (deletes.Count > 0)
                    break;
                Forget(parent);
                return null;
            }

            Move(parent, null);
            pending.Delete(parent.Path);
            deletes.Add(new DeleteTransaction(OpCode.Delete, parent.Path));
        }

        return deletes.Count > 0 ? new(deletes) : null;
    }

    private static ReadOnlySpan<char> ParentOf(ReadOnlySpan<char> path) => path[..path.LastIndexOf('/')];

    private static long SizeOf(string path) => 160 + (2L * path.Length);

    private static void Move(Parent parent, LinkedList<Parent>? list)
    {
        parent.Node?.List?.Remove(parent.Node);
        list?.AddLast(parent.Node ??= new(parent));
    }

    private long DueAt(LinkedList<Parent> list, bool isUrgent) =>
        list.First?.Value.IdleSince + (isUrgent ? UrgentWait : list == _reused ? ReusedWait : Wait) ?? long.MaxValue - BatchWait;

    private Parent? NextDue(long now, bool isUrgent) =>
        (_due.First ?? (DueAt(_usedOnce, isUrgent) <= now ? _usedOnce.First : DueAt(_reused, isUrgent) <= now ? _reused.First : null))?.Value;

    private Parent? Find(ReadOnlySpan<char> path) =>
        _parents.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path, out Parent? parent) ? parent : null;

    /// <summary>Brings a parent up to date with the proposals. Returns whether the path was that of a tracked parent.</summary>
    /// <param name="hasWaited">Whether the last child was itself an idle parent, so that the lock has been unused for a while.</param>
    private bool Review(ReadOnlySpan<char> path, long now, bool hasWaited = false)
    {
        if (Find(path) is not { } parent)
            return false;

        ZnodeView znode = pending.Find(path);
        if (!znode.Exists || znode.Stat.Czxid != parent.Czxid)
        {
            if (parent.Quota is { } counted)
            {
                Count(counted, 1);
                _deleted.Enqueue((pending.Zxid, counted));
            }

            Forget(parent);
            return true;
        }

        Unlist(parent);
        if (znode.ChildCount > 0)
            return true;

        parent.IdleSince = now;
        Move(parent, parent.IsAdopted ? null : hasWaited ? _due : znode.Stat.Cversion > 1 ? _reused : _usedOnce);
        if (quotas.Find(path) is { } quota)
        {
            // The ancestors that have no other child go with it.
            (parent.Quota, parent.Znodes) = (quota, 1);
            while (Find(path = ParentOf(path)) is not null && pending.Find(path) is { Exists: true, ChildCount: 1 })
                parent.Znodes++;
            Count(quota, parent.Znodes);
            _shares[quota].Waiting.Add(parent);
        }

        return true;
    }

    private void Forget(Parent parent)
    {
        Unlist(parent);
        _parents.Remove(parent.Path);
        _bytes -= SizeOf(parent.Path);
    }

    private void Unlist(Parent parent)
    {
        Move(parent, null);
        if (parent.Quota is not { } quota)
            return;

        _shares[quota].Waiting.Remove(parent);
        Count(quota, -parent.Znodes);
        parent.Quota = null;
    }

    private void Count(Quota quota, int znodes)
    {
        if (!_shares.TryGetValue(quota, out Share? share))
            _shares.Add(quota, share = new());
        share.Znodes += znodes;
        if (share.Znodes == 0)
            _shares.Remove(quota);
    }

    private sealed class Parent(string path, long czxid)
    {
        public string Path => path;

        public long Czxid => czxid;

        public bool IsAdopted { get; set; }

        public long IdleSince { get; set; }

        public LinkedListNode<Parent>? Node { get; set; }

        /// <summary>The quota in whose share the idle parent counts as <see cref="Znodes"/>, or null.</summary>
        public Quota? Quota { get; set; }

        public int Znodes { get; set; }
    }

    /// <summary>The znodes of a quota that are idle or being deleted, and the idle parents that it has not reclaimed yet.</summary>
    private sealed class Share
    {
        public int Znodes { get; set; }

        public HashSet<Parent> Waiting { get; } = [];
    }
}
