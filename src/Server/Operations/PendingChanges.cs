using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// The tree as it will be once all proposals are committed. Requests are validated against this view, so a write need not wait for the
/// previous one to commit. Changes have the same effects here as in <see cref="DataTree"/>. Each changed znode has a
/// <see cref="PendingZnode"/> record, which is removed when the last proposal that changes the znode is applied.
/// </summary>
internal sealed class PendingChanges
{
    private readonly DataTree _tree;
    private readonly Dictionary<string, PendingZnode> _records = new(StringComparer.Ordinal);
    private readonly PendingAcls _acls;
    private readonly Queue<Touch> _touches = new();

    private readonly Dictionary<long, LinkedList<PendingZnode>> _ephemerals = [];
    private readonly List<Undo> _undo = [];
    private ulong _undoDigest;
    private bool _inMulti;

    // The total size of each session's ephemeral paths, which its closeSession transaction will list. The size is limited because Apache
    // cannot read a transaction above its packet size limit from the log, and would then fail at every start.
    private readonly Dictionary<long, long> _ephemeralBytes = [];
    private readonly List<(long Owner, long Size)> _undoBytes = [];

    public PendingChanges(DataTree tree, QuotaTable quotas, WriteRules rules)
    {
        _tree = tree;
        Rules = rules;
        Quotas = new QuotaGuard(tree, quotas, this);
        Sequences = new SequenceWatch(Notices);
        Growth = new GrowthGuard(tree, new TreeLimit(long.MaxValue, 0));
        _acls = new PendingAcls(tree, _records);
        Digest = tree.Digest;
        CountEphemerals();
    }

    public WriteRules Rules { get; }

    /// <summary>The ensemble that this server leads, or null for a standalone server.</summary>
    public ILedEnsemble? Ensemble { get; init; }

    /// <summary>The space left in the log entry of the request being validated.</summary>
    public required EntryBudget Budget { get; init; }

    public QuotaGuard Quotas { get; }

    /// <summary>Checks a write against the tree's memory limit.</summary>
    public GrowthGuard Growth { get; init; }

    /// <summary>Checks a sequential create against its parent's sequence counter.</summary>
    public SequenceWatch Sequences { get; }

    /// <summary>The warnings raised during validation. The caller must clear the list after reading it.</summary>
    public List<Notice> Notices { get; } = [];

    /// <summary>The zxid of the request being validated.</summary>
    public Zxid Zxid { get; private set; }

    /// <summary>The timestamp of the request being validated.</summary>
    public long Time { get; private set; }

    /// <summary>The tree digest after all pending changes.</summary>
    public ulong Digest { get; private set; }

    public int Count => _records.Count;

    /// <summary>Starts the validation of a request with this zxid and timestamp.</summary>
    public void Begin(Zxid zxid, long time)
    {
        Zxid = zxid;
        Time = time;
        Budget.Clear();
        Growth.Begin(zxid);
        Quotas.Allowance.Begin(this);
    }

    public ZnodeView Find(ReadOnlySpan<char> path)
    {
        if (path is "/")
            path = [];
        PendingZnode? pending = null;
        if (_records.Count > 0)
            _records.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path, out pending);
        return new ZnodeView(_tree, pending is null ? _tree.Find(path) : null, pending);
    }

    /// <summary>Whether the ACL that will govern the znode at <paramref name="path"/> grants a permission. The znode must exist.</summary>
    public bool Allows(ReadOnlySpan<char> path, in ZnodeView znode, Permissions wanted, ICaller caller)
    {
        Acl[] acl = znode.Acl;
        if (caller.Identities.Rules.InheritsAcls && AclTable.CanInherit(acl))
            acl = _acls.InheritedBy(path);
        return AccessControl.Allows(acl, wanted, caller.Identities);
    }

    /// <summary>Records a pending create. The caller has checked that the parent exists and the path is free.</summary>
    public void Create(string path, byte[]? data, Acl[] acl, long owner, int parentCversion)
    {
        PendingZnode parent = Change(Find(path.AsSpan(0, path.LastIndexOf('/'))));
        parent.Stat.ChildCreated(Zxid, parentCversion);
        parent.ChildCount++;
        Refresh(parent);

        PendingZnode znode = ChangeAbsent(path, owner);
        if (!AclTable.CanInherit(acl))
            _acls.Changed(path, Zxid);
        znode.Exists = true;
        znode.Data = data;
        znode.Acl = acl;
        znode.ChildCount = 0;
        znode.Stat = PersistedStat.Created(Zxid, Time, owner);
        Refresh(znode);
        if (ZnodeOwner.IsSession(owner))
        {
            RememberEphemeral(owner, znode);
            AddEphemeralBytes(owner, EntryBudget.SizeOf(path));
        }
    }

    public void Delete(string path)
    {
        PendingZnode parent = Change(Find(path.AsSpan(0, path.LastIndexOf('/'))));
        parent.Stat.ChildDeleted(Zxid);
        parent.ChildCount--;
        Refresh(parent);

        PendingZnode znode = Change(Find(path));
        if (!AclTable.CanInherit(znode.Acl))
            _acls.Changed(path, Zxid);
        Growth.Delete(path, znode.Data.Length);
        Quotas.Deleted(path, znode.Data.Length);
        Quotas.IdleParents.Deleted(znode, parent);
        Digest -= znode.Digest;
        znode.Digest = 0;
        znode.Exists = false;
        znode.Data = null;
        if (ZnodeOwner.IsSession(znode.Stat.EphemeralOwner))
            AddEphemeralBytes(znode.Stat.EphemeralOwner, -EntryBudget.SizeOf(path));
    }

    public void SetData(in ZnodeView view, byte[]? data, int version)
    {
        PendingZnode znode = Change(view);
        znode.Data = data;
        znode.Stat.DataSet(Zxid, Time, version);
        Refresh(znode);
    }

    public void SetAcl(in ZnodeView view, Acl[] acl, int version)
    {
        PendingZnode znode = Change(view);
        znode.Acl = acl;
        znode.Stat.Aversion = version;
        _acls.Changed(znode.Path, Zxid);
        Refresh(znode);
    }

    /// <summary>Removes the records whose last change is at or before this zxid, which the tree has now applied.</summary>
    public void Settle(Zxid zxid)
    {
        Growth.Settle(zxid);
        while (_touches.TryPeek(out Touch touch) && touch.Zxid <= zxid)
        {
            _touches.Dequeue();
            _acls.Settle(touch.Record.Path, zxid);
            if (touch.EphemeralOwner != ZnodeOwner.None)
                ForgetOldestEphemeral(touch.EphemeralOwner);
            if (touch.Record.LastChange <= zxid && _records.TryGetValue(touch.Record.Path, out PendingZnode? record)
                && ReferenceEquals(record, touch.Record))
            {
                _records.Remove(record.Path);
            }
        }
    }

    private PendingZnode Change(in ZnodeView view)
    {
        PendingZnode record = view.ToPending();
        Claim(record, ZnodeOwner.None);
        return record;
    }

    private PendingZnode ChangeAbsent(string path, long owner)
    {
        if (!_records.TryGetValue(path, out PendingZnode? record))
            record = new PendingZnode(path);
        Claim(record, ZnodeOwner.IsSession(owner) ? owner : ZnodeOwner.None);
        return record;
    }

    /// <summary>Call before changing a record. Marks it with the current zxid and, in a multi, saves its state for rollback.</summary>
    private void Claim(PendingZnode record, long ephemeralOwner)
    {
        bool isNew = _records.TryAdd(record.Path, record);
        Remember(record, isNew);
        if (record.LastChange != Zxid || ephemeralOwner != ZnodeOwner.None)
            _touches.Enqueue(new Touch(Zxid, record, ephemeralOwner));
        record.LastChange = Zxid;
    }

    private void Refresh(PendingZnode record)
    {
        Digest -= record.Digest;
        record.Digest = TreeDigest.OfZnode(record.Path, record.Data.Span, record.Stat);
        Digest += record.Digest;
    }

    /// <summary>Starts recording changes so that they can be rolled back.</summary>
    public void BeginMulti()
    {
        _inMulti = true;
        _undoDigest = Digest;
        Growth.BeginMulti();
    }

    /// <summary>Keeps the changes since <see cref="BeginMulti"/>.</summary>
    public void KeepMulti()
    {
        _inMulti = false;
        _undo.Clear();
        _undoBytes.Clear();
    }

    /// <summary>Undoes the changes since <see cref="BeginMulti"/>, including sequence numbers.</summary>
    public void RollBackMulti()
    {
        for (int i = _undo.Count - 1; i >= 0; i--)
        {
            Undo undo = _undo[i];
            if (undo.Before is { } before)
            {
                undo.Record.CopyFrom(before);
            }
            else
            {
                // _ephemerals still references the record until its proposal is applied, so mark the record as deleted.
                undo.Record.Exists = false;
                _records.Remove(undo.Record.Path);
            }
        }

        Digest = _undoDigest;
        Growth.RollBackMulti();
        _inMulti = false;
        foreach ((long owner, long size) in _undoBytes)
            AddEphemeralBytes(owner, -size);
        KeepMulti();
    }

    /// <summary>
    /// Returns the ephemerals that a session will own: first the committed ones that no proposal deletes, then the proposed ones. Each
    /// group is in creation order.
    /// </summary>
    public string[] EphemeralsOf(long session)
    {
        var paths = new List<string>();
        HashSet<string>? seen = _ephemerals.ContainsKey(session) ? [] : null;
        foreach (Znode znode in _tree.Indexes.EphemeralsOf(session))
        {
            string path = znode.Path;
            if (_records.TryGetValue(path, out PendingZnode? record) && !(record.Exists && record.Stat.EphemeralOwner == session))
                continue;
            seen?.Add(path);
            paths.Add(path);
        }

        if (seen is null)
            return [.. paths];

        foreach (PendingZnode record in _ephemerals[session])
        {
            if (record.Exists && record.Stat.EphemeralOwner == session && seen.Add(record.Path))
                paths.Add(record.Path);
        }

        return [.. paths];
    }

    private void Remember(PendingZnode record, bool isNew)
    {
        if (!_inMulti)
            return;

        PendingZnode? before = null;
        if (!isNew)
        {
            before = new PendingZnode(record.Path);
            before.CopyFrom(record);
        }

        _undo.Add(new Undo(record, before));
    }

    private void RememberEphemeral(long owner, PendingZnode znode)
    {
        if (!_ephemerals.TryGetValue(owner, out LinkedList<PendingZnode>? list))
            _ephemerals.Add(owner, list = new LinkedList<PendingZnode>());
        list.AddLast(znode);
    }

    /// <summary>
    /// Removes a session's oldest entry from <c>_ephemerals</c>. Call this when one of the session's ephemeral creates is applied:
    /// proposals are applied in order, so that create is always the oldest entry.
    /// </summary>
    private void ForgetOldestEphemeral(long owner)
    {
        if (!_ephemerals.TryGetValue(owner, out LinkedList<PendingZnode>? list))
            return;

        list.RemoveFirst();
        if (list.Count == 0)
            _ephemerals.Remove(owner);
    }

    /// <summary>The limit on the encoded size of one session's ephemeral paths, in bytes.</summary>
    public long MaxEphemeralBytes { get; init; } = long.MaxValue;

    /// <summary>Whether the session can own another ephemeral znode with this path.</summary>
    public bool CanOwnEphemeral(long session, string path) =>
        _ephemeralBytes.GetValueOrDefault(session) + EntryBudget.SizeOf(path) <= MaxEphemeralBytes;

    /// <summary>Adds up the path sizes of the ephemerals already in the tree. The order of the sessions does not matter.</summary>
    private void CountEphemerals()
    {
        foreach (long session in _tree.Indexes.SessionsWithEphemerals())
        {
            foreach (Znode znode in _tree.Indexes.EphemeralsOf(session))
                AddEphemeralBytes(session, EntryBudget.SizeOf(znode.Path));
        }
    }

    private void AddEphemeralBytes(long owner, long size)
    {
        long total = _ephemeralBytes.GetValueOrDefault(owner) + size;
        if (total > 0)
            _ephemeralBytes[owner] = total;
        else
            _ephemeralBytes.Remove(owner);
        if (_inMulti)
            _undoBytes.Add((owner, size));
    }

    /// <summary>One proposal's change to a record. <c>EphemeralOwner</c> is set only if the change created an ephemeral znode.</summary>
    private readonly record struct Touch(Zxid Zxid, PendingZnode Record, long EphemeralOwner);

    private readonly record struct Undo(PendingZnode Record, PendingZnode? Before);
}
