using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Rejects writes that would grow the tree beyond its memory limit. It also counts proposals that are not applied yet, so pipelined writes
/// cannot overshoot. The limit applies only during validation: a committed transaction is always applied.
/// </summary>
/// <param name="limit">The limit for <see cref="DataTree.MemoryBytes"/>.</param>
internal sealed class GrowthGuard(DataTree tree, TreeLimit limit)
{
    /// <summary>The error for a write that exceeds the memory limit. Read-only mode and a nearly full disk use the same code.</summary>
    public const ErrorCode RejectionCode = ErrorCode.NotReadOnly;

    private readonly Queue<(Zxid Zxid, long Bytes)> _proposed = new();
    private long _proposedBytes;
    private long _reserveStart = limit.OwnBytes;
    private long _exemptBytes;
    private long _removedAclBytes = tree.Acls.RemovedBytes;
    private Zxid _zxid;
    private bool _inMulti;

    public TreeLimit Limit => limit;

    /// <summary>The size of the tree after the proposals, and after the request's operations so far.</summary>
    public long ExpectedBytes => tree.MemoryBytes + _proposedBytes + RequestBytes;

    /// <summary>Called for each rejected write.</summary>
    public Action? Rejected { get; init; }

    /// <summary>The memory that small ephemeral znodes and containers may use above the limit.</summary>
    public GrowthReserve Reserve { get; } = new(limit);

    /// <summary>The number of bytes that the request being validated adds to the tree; negative if it frees memory.</summary>
    public long RequestBytes { get; private set; }

    /// <summary>Starts the validation of the request that will get this zxid.</summary>
    public void Begin(Zxid zxid)
    {
        if (RequestBytes != 0)
        {
            _proposed.Enqueue((_zxid, RequestBytes));
            _proposedBytes += RequestBytes;
            RequestBytes = 0;
        }

        (_zxid, _exemptBytes) = (zxid, 0);
        Reserve.Begin();
    }

    /// <summary>Adds a new znode to the request's growth. Returns false if it does not fit.</summary>
    /// <param name="session">The caller's session if the znode may use the reserve; otherwise null.</param>
    /// <param name="isExempt">Whether the limit does not apply. See <see cref="AdministrativeWrites"/>.</param>
    public bool TryCreate(string path, int dataLength, Acl[] acl, long? session, bool isExempt)
    {
        long bytes = DataTree.MemoryOf(path, dataLength) + tree.Acls.GrowthBy(acl);
        return TryChange(bytes, !isExempt && session is { } id && Reserve.TryRequest(id, path, bytes), isExempt);
    }

    /// <summary>Adds a data change to the request's growth. Returns false if it does not fit.</summary>
    public bool TrySetData(int growth, bool mayUseReserve, bool isExempt) => TryChange(growth, mayUseReserve, isExempt);

    /// <summary>Adds a new ACL to the request's growth, if it fits. The old ACL is not subtracted, as other znodes may share it.</summary>
    public bool TrySetAcl(Acl[] acl, bool isExempt) => TryChange(tree.Acls.GrowthBy(acl), mayUseReserve: false, isExempt);

    /// <summary>Subtracts a deleted znode from the request's growth.</summary>
    public void Delete(string path, int dataLength)
    {
        RequestBytes -= DataTree.MemoryOf(path, dataLength);
        Reserve.Release(path);
    }

    /// <summary>Starts a multi. Only its net growth is checked, so every operation is accepted until <see cref="TryKeepMulti"/>.</summary>
    public void BeginMulti() => _inMulti = true;

    /// <summary>Ends a valid multi. Returns false if the tree would exceed its limit. The caller must then roll back the multi.</summary>
    public bool TryKeepMulti()
    {
        _inMulti = false;
        return Accepts(RequestBytes - _exemptBytes);
    }

    public void RollBackMulti()
    {
        (_inMulti, RequestBytes) = (false, 0);
        Reserve.RollBack();
    }

    /// <summary>Stops counting the proposals up to this zxid, because the tree now includes them.</summary>
    public void Settle(Zxid zxid)
    {
        while (_proposed.TryPeek(out (Zxid Zxid, long Bytes) oldest) && oldest.Zxid <= zxid)
            _proposedBytes -= _proposed.Dequeue().Bytes;

        // A proposal is not charged for an ACL that the tree has, so it may bring back one that was removed since. Such ACLs therefore count
        // until the latest proposal is applied.
        RequestBytes += tree.Acls.RemovedBytes - _removedAclBytes;
        _removedAclBytes = tree.Acls.RemovedBytes;
        if (_zxid <= zxid)
            RequestBytes = 0;
    }

    private bool TryChange(long bytes, bool mayUseReserve, bool isExempt)
    {
        if (isExempt)
            _exemptBytes += bytes;
        else if (bytes > 0 && !mayUseReserve)
            Reserve.Disqualify();
        if (!isExempt && !_inMulti && !Accepts(bytes))
            return false;

        RequestBytes += bytes;
        return true;
    }

    private bool Accepts(long growth)
    {
        long size = tree.MemoryBytes + _proposedBytes + growth;
        if (growth <= 0 || size <= limit.Bytes)
            return true;

        // A voter can report a limit that the tree already exceeds. The reserve then starts at the tree's size, so that locks keep working.
        _reserveStart = Math.Max(limit.Bytes, Math.Min(_reserveStart, tree.MemoryBytes));
        if (Reserve.TryGrant(excess: size - _reserveStart))
            return true;

        Rejected?.Invoke();
        return false;
    }
}
