using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A container that this client created.</summary>
/// <param name="Czxid">The zxid of its create, which distinguishes it from a later znode at the same path. Zero if the create got no response.</param>
internal readonly record struct OwnedParent(ZnodePath Path, long Czxid);

/// <summary>A successful <see cref="QueueEntry"/>, which has created the nearest <paramref name="Created"/> of its parents.</summary>
internal readonly record struct EnteredQueue(ZnodePath Parent, int Created, long Czxid, ZnodePath Kept);

/// <summary>
/// Tracks the parents of creates with <see cref="CreateOptions.TemporaryParentsUnder"/>: which parents probably exist, and which ones this
/// client created and may delete. Times are values of <see cref="ClientTime.Milliseconds"/>.
/// </summary>
internal sealed class TemporaryParents
{
    /// <summary>How long a parent is kept after this client last created a child in it, so that a busy lock keeps its parent.</summary>
    public const long IdleTime = 1000;

    /// <summary>How long an idle parent is kept if other clients have used it. Some libraries expect it to remain between uses.</summary>
    public const long SharedIdleTime = 10_000;

    // How long after its last use a parent is assumed to exist, so that no create is sent for it. OwnTrust applies to parents that this
    // client may delete, and SharedTrust to others. DeniedTrust applies if the client lacked permission to create the parent, and is long
    // because each denied attempt appears in the server's audit log.
    private const long OwnTrust = IdleTime / 2;
    private const long SharedTrust = SharedIdleTime / 2;
    private const long DeniedTrust = 600_000;

    private const int MaxRecentEntries = 256;

    private readonly Lock _gate = new();
    private readonly Queue<EnteredQueue> _recentEntries = new();
    private readonly Dictionary<ZnodePath, Parent> _parents = [];
    private readonly RecentContainers _leftToServer = new();
    private readonly HashSet<ZnodePath> _unanswered = [];
    private volatile bool _containersUnknown;
    private volatile bool _refusesValues;
    private long _childCreatedAt = long.MinValue;
    private bool _isSwept;

    /// <summary>Starts the background sweeps, which continue until <see cref="TryEndSweeps"/> succeeds.</summary>
    public Action? StartSweeps { get; set; }

    /// <summary>Whether a server has rejected containers as unimplemented.</summary>
    public bool ContainersUnknown { get => _containersUnknown; set => _containersUnknown = value; }

    /// <summary>Whether any parent has ever been marked for <see cref="ParentValues"/>. Otherwise, a write needs no lookup.</summary>
    public bool RefusesValues => _refusesValues;

    /// <summary>When a server last confirmed the create of a child.</summary>
    public long ChildCreatedAt => Volatile.Read(ref _childCreatedAt);

    /// <summary>Counts the znodes, from <paramref name="parent"/> up through its ancestors, that might not exist.</summary>
    public int CountUncertain(ZnodePath parent, long now)
    {
        int count = 0;
        lock (_gate)
        {
            for (; !parent.IsRoot && !(_parents.TryGetValue(parent, out Parent? known) && known.IsTrusted(now)); parent = parent.Parent)
                count++;
        }

        return count;
    }

    /// <summary>
    /// Records the response to the create of a parent. Only parents strictly under <paramref name="kept"/> may be deleted later.
    /// </summary>
    public void ParentAnswered(ZnodePath path, ErrorCode error, long czxid, ZnodePath kept, long now)
    {
        lock (_gate)
        {
            if (error == ErrorCode.Ok)
            {
                Use(path.Parent, now)?.Creates += 1;
                _parents.Remove(path);
                if (path != kept && path.IsAtOrBelow(kept))
                {
                    Use(path, now)?.Czxid = czxid;
                }
                else
                {
                    Use(path, now)?.KeptCzxid = czxid;
                    RefuseValues(new OwnedParent(path, czxid));
                }
            }
            else if (error == ErrorCode.NodeExists)
            {
                Use(path.Parent, now);
            }
            else if (error == ErrorCode.NoAuth)
            {
                Use(path, now)?.IsDenied = true;
            }
        }
    }

    /// <summary>Records that a container may have been created, and may never get a child. It is due until it is forgotten.</summary>
    public void ParentUnanswered(ZnodePath path)
    {
        lock (_gate)
        {
            _unanswered.Add(path);
            EnsureSwept();
        }
    }

    /// <summary>Records the response to the create of a child of <paramref name="parent"/>.</summary>
    public void ChildAnswered(ZnodePath parent, ErrorCode error, long now)
    {
        if (error == ErrorCode.Ok)
            Volatile.Write(ref _childCreatedAt, now);
        lock (_gate)
        {
            if (error == ErrorCode.Ok)
                Use(parent, now)?.Creates += 1;
            else if (error == ErrorCode.NoNode && _parents.TryGetValue(parent, out Parent? gone) && gone.Czxid == 0)
                _parents.Remove(parent);
        }
    }

    /// <summary>Records an entry. The server deletes its parents, so they are tracked only to refuse values, or when the client closes.</summary>
    public void Entered(in EnteredQueue entry, bool refusesValues, long now)
    {
        lock (_gate)
        {
            if (refusesValues)
            {
                Track(entry, now);
                return;
            }

            _recentEntries.Enqueue(entry);
            if (_recentEntries.Count > MaxRecentEntries)
                _recentEntries.Dequeue();

            // Only the parents under the kept path are exempt.
            int level = entry.Parent.Value.AsSpan().Count('/') - entry.Kept.Value.AsSpan().Count('/');
            for (ZnodePath path = entry.Kept; level < entry.Created && !path.IsRoot; level++, path = path.Parent)
                RefuseValues(new OwnedParent(path, entry.Czxid));
        }
    }

    /// <summary>Marks a parent and its ancestors for <see cref="ParentValues"/>, as far as this client has created them.</summary>
    public void RefuseValues(ZnodePath parent)
    {
        lock (_gate)
        {
            for (; _parents.TryGetValue(parent, out Parent? known) && known is { IsOwn: true, RefusesValues: false }; parent = parent.Parent)
                known.RefusesValues = _refusesValues = true;
        }
    }

    /// <summary>Marks a container that only the server deletes for <see cref="ParentValues"/>.</summary>
    public void RefuseValues(OwnedParent container)
    {
        lock (_gate)
            _leftToServer.Add(container);
        _refusesValues = true;
    }

    /// <summary>Returns the marked parent at a path, or null.</summary>
    public OwnedParent? FindRefusing(ZnodePath path)
    {
        lock (_gate)
            return _parents.GetValueOrDefault(path) is { RefusesValues: true, Czxid: not 0 } known ? new(path, known.Czxid) : _leftToServer.Find(path);
    }

    /// <summary>
    /// Returns the parents that are due for a check to see whether they can be deleted. A parent that stays is checked at growing
    /// intervals. Also forgets the parents that this client may not delete, once they are no longer assumed to exist.
    /// </summary>
    /// <param name="isClosing">Whether the client is closing, in which case the idle time is ignored.</param>
    public List<OwnedParent> TakeDue(long now, bool isClosing)
    {
        List<OwnedParent> due = [];
        lock (_gate)
        {
            due.AddRange(_unanswered.Select(static path => new OwnedParent(path, Czxid: 0)));
            while (isClosing && _recentEntries.TryDequeue(out EnteredQueue entry))
                Track(entry, now);
            foreach ((ZnodePath path, Parent parent) in _parents)
            {
                if (parent.Czxid == 0)
                {
                    if (!parent.IsTrusted(now))
                        _parents.Remove(path);
                }
                else if (isClosing || (now >= parent.CheckAt && now - parent.UsedAt >= IdleTime))
                {
                    parent.CheckAt = now + Math.Min(now - parent.UsedAt, SharedIdleTime);
                    due.Add(new(path, parent.Czxid));
                }
            }
        }

        return due;
    }

    /// <summary>Decides whether to delete a parent, given its current stat. The stat is null if the parent no longer exists.</summary>
    public bool ShouldDelete(OwnedParent owned, ZnodeStat? stat, long now)
    {
        // Keep a znode that was replaced or was given data or another ACL, because it now has another use.
        if (stat is not { Version: 0, Aversion: 0 } current || current.Czxid != owned.Czxid)
        {
            Forget(owned);
            return false;
        }

        lock (_gate)
        {
            if (current.NumChildren > 0 || !_parents.TryGetValue(owned.Path, out Parent? parent) || parent.Czxid != owned.Czxid)
                return false;

            // Each child adds 2 to cversion (its create and its delete), so equality means that no other client has created a child.
            if (current.Cversion == 2 * parent.Creates)
                return true;
            if (current.Cversion != parent.SeenCversion)
                (parent.SeenCversion, parent.SeenAt) = (current.Cversion, now);
            parent.CheckAt = parent.SeenAt + SharedIdleTime;
            return now >= parent.CheckAt;
        }
    }

    /// <summary>
    /// Stops tracking a parent that was deleted or must be kept. The next sweep checks whether the level above is now empty.
    /// </summary>
    public void Forget(OwnedParent owned)
    {
        lock (_gate)
        {
            _leftToServer.Remove(owned);
            if (owned.Czxid == 0)
                _unanswered.Remove(owned.Path);
            if (_parents.TryGetValue(owned.Path, out Parent? parent) && parent.Czxid == owned.Czxid)
                _parents.Remove(owned.Path);
            if (_parents.TryGetValue(owned.Path.Parent, out Parent? above))
                above.CheckAt = 0;
        }
    }

    /// <summary>Returns true, and frees the dictionary's memory, if no parents are tracked anymore.</summary>
    public bool TryEndSweeps()
    {
        lock (_gate)
        {
            if (_parents.Count + _unanswered.Count > 0)
                return false;

            _parents.TrimExcess();
            _isSwept = false;
            return true;
        }
    }

    private void Track(in EnteredQueue entry, long now)
    {
        ZnodePath path = entry.Parent;
        for (int level = 0; level == 0 || level < entry.Created; level++, path = path.IsRoot ? path : path.Parent)
        {
            if (entry.Created > 0)
                ParentAnswered(path, ErrorCode.Ok, entry.Czxid, entry.Kept, now);
            ChildAnswered(path, ErrorCode.Ok, now);
        }
    }

    private Parent? Use(ZnodePath path, long now)
    {
        if (path.IsRoot)
            return null;
        if (!_parents.TryGetValue(path, out Parent? parent))
            _parents.Add(path, parent = new());
        (parent.UsedAt, parent.CheckAt) = (now, 0);
        EnsureSwept();
        return parent;
    }

    private void EnsureSwept()
    {
        if (!_isSwept)
            StartSweeps?.Invoke();
        _isSwept = true;
    }

    private sealed class Parent
    {
        /// <summary>The zxid that created the parent, or zero if this client must not delete the parent.</summary>
        public long Czxid { get; set; }

        /// <summary>The zxid with which this client created a parent that it must not delete, or zero.</summary>
        public long KeptCzxid { get; set; }

        public bool IsOwn => Czxid != 0 || KeptCzxid != 0;

        /// <summary>The number of children that this client has created.</summary>
        public int Creates { get; set; }

        public bool IsDenied { get; set; }

        public bool RefusesValues { get; set; }

        public long UsedAt { get; set; }

        public long CheckAt { get; set; }

        public int SeenCversion { get; set; } = -1;

        public long SeenAt { get; set; }

        public bool IsTrusted(long now) => now - UsedAt < (Czxid != 0 ? OwnTrust : IsDenied ? DeniedTrust : SharedTrust);
    }
}
