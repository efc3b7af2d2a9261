using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Decides when the leader deletes the containers that a <see cref="QueueEntry"/> has created, or that use the
/// <see cref="QuotaAllowance"/>. The periodic scan deletes the others. A parent is not deleted with its last child, because kazoo creates a
/// lock's parent and its contender in separate round trips.
/// </summary>
internal sealed class IdleParents(DataTree tree, QuotaTable quotas, PendingChanges pending)
{
    /// <summary>The wait in milliseconds of a parent that has had one child. After several, it is longer, so that a busy lock keeps its parent.</summary>
    public const int Wait = 1000;
    public const int ReusedWait = 10_000;

    /// <summary>How long a due parent waits for others, so that the deletions share a transaction and an fsync.</summary>
    public const int BatchWait = 250;

    private const int BatchCount = 4096;
    private const int MaxPath = 2048;
    private const int MaxSearchedLimit = 10_000;
    private const long InUse = long.MaxValue;

    // Each parent that is not InUse has a check at or before its time. A new child changes neither, because the check finds it.
    private readonly Dictionary<string, long> _dueAt = new(StringComparer.Ordinal);
    private readonly PriorityQueue<string, long> _checks = new();
    private long _bytes;

    /// <summary>Returns the monotonic time at which a wait that starts now ends. While it is null, no parent is tracked.</summary>
    public Func<int, long>? EndOf { get; set; }

    /// <summary>Whether containers outside the allowance are tracked too.</summary>
    public bool IsEnabled { get; set; }

    public long NextBatchAt => _checks.TryPeek(out _, out long first) ? first + BatchWait : long.MaxValue;

    /// <summary>Tracks a container, unless the tracked paths already take an eighth of the memory that the tree may use.</summary>
    /// <param name="isInAllowance">If so, it is due even without a first child, or the parents of rejected znodes would use up the allowance.</param>
    public void Track(string path, bool isInAllowance = false)
    {
        bool fits = isInAllowance ? EndOf is not null : IsEnabled && path.Length <= MaxPath && _bytes < pending.Growth.Limit.Bytes / 8;
        if (fits && _dueAt.TryAdd(path, InUse))
            _bytes += SizeOf(path);
        if (isInAllowance)
            Schedule(path, Wait);
    }

    public void Deleted(PendingZnode znode, PendingZnode parent)
    {
        // A container has had its own wait, so the waits of several levels do not add up. Its own check only forgets it.
        bool isContainer = znode.Stat.EphemeralOwner == ZnodeOwner.Container;
        if (isContainer)
            Schedule(znode.Path, 0);
        if (parent.ChildCount == 0)
            Schedule(parent.Path, isContainer ? 0 : parent.Stat.Cversion > 1 ? ReusedWait : Wait);
    }

    /// <summary>
    /// Makes a quota's idle containers due at once, and returns their number. It searches the committed tree, which is what the quota
    /// counts, so it also finds those of an earlier leader. A larger quota is left to the cleanup under pressure.
    /// </summary>
    public int Reclaim(Quota quota, long limit)
    {
        if (!IsEnabled || limit > MaxSearchedLimit || tree.Find(quota.Path) is not { } root)
            return 0;

        int count = 0;
        foreach (Znode leaf in QuotaUsage.Descend(root).Take(2 * MaxSearchedLimit).Where(static znode => znode.ChildCount == 0))
        {
            // The ancestors that have no other child go with it.
            for (Znode at = leaf; at != root && at.ChildCount <= 1 && IsDisposable(at.Stat, at.Data); at = at.Parent!.Value, count++)
            {
                if (at.PathSize > MaxPath || quotas.Find(at.Path) != quota || !MakeDue(at.Path))
                    break;
            }
        }

        return count;
    }

    /// <summary>Validates the deletion of some due parents as one transaction. Returns null if none is due.</summary>
    public MultiTransaction? PrepareDeletion(long now)
    {
        List<TransactionRecord> deletes = [];
        while (deletes.Count < BatchCount && TakeDue(now) is { } path)
        {
            pending.Budget.TakeParts(1);
            if (pending.Budget.TakeChange(path) != ErrorCode.Ok)
            {
                if (deletes.Count > 0)
                    MakeDue(path);
                break;
            }

            pending.Delete(path);
            deletes.Add(new DeleteTransaction(OpCode.Delete, path));
        }

        return deletes.Count > 0 ? new(deletes) : null;
    }

    // A container that was given data or another ACL has another use now.
    private static bool IsDisposable(in PersistedStat stat, ZnodeData data) =>
        stat is { EphemeralOwner: ZnodeOwner.Container, Cversion: > 0, Version: 0, Aversion: 0 } && data.Length == 0;

    private static long SizeOf(string path) => 100 + (2L * path.Length);

    private bool MakeDue(string path)
    {
        Track(path);
        return Schedule(path, -BatchWait);
    }

    private bool Schedule(string path, int wait)
    {
        if (!_dueAt.TryGetValue(path, out long before))
            return false;

        // The allowance is used only in a tree that is nearly full, where every other wait is cut short.
        long due = _dueAt[path] = pending.Quotas.Allowance.Counts(path) ? EndOf!(0) + Wait : EndOf!(wait);
        if (due < before)
            _checks.Enqueue(path, due);
        return true;
    }

    /// <summary>Runs the checks that are due until one finds a parent to delete, which is then no longer tracked.</summary>
    private string? TakeDue(long now)
    {
        while (_checks.TryPeek(out string? path, out long at) && at <= now)
        {
            _checks.Dequeue();
            long due = _dueAt.GetValueOrDefault(path, InUse);
            if (due > now)
            {
                if (due != InUse)
                    _checks.Enqueue(path, due);
                continue;
            }

            ZnodeView znode = pending.Find(path);
            if (znode is { Exists: true, ChildCount: > 0 })
            {
                _dueAt[path] = InUse;
                continue;
            }

            _dueAt.Remove(path);
            _bytes -= SizeOf(path);
            if (znode is { Exists: true, DataLength: 0, Stat.EphemeralOwner: ZnodeOwner.Container }
                && (IsDisposable(znode.Stat, znode.Data) || pending.Quotas.Allowance.Counts(path)))
            {
                return path;
            }
        }

        return null;
    }
}
