using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>What the consumers of one client know about an item. While it is in use, the backlog only notes missed changes.</summary>
internal sealed class BacklogEntry(string name, long dueAt)
{
    public string Name { get; } = name;

    /// <summary>The due time in milliseconds since the Unix epoch. Another client may have written any value.</summary>
    public long DueAt { get; } = dueAt;

    public bool IsInUse { get; set; }

    /// <summary>Whether the item's znode changed while the entry was in use.</summary>
    public bool MissedChange { get; set; }

    /// <summary>The zxids of the item's znode, or null before it is read.</summary>
    public (long Created, long Modified)? Zxids { get; set; }

    public bool IsUnreadable { get; set; }

    /// <summary>Whether a consumer of this client has failed on it. Its record may have been refused.</summary>
    public bool HasFailed { get; set; }

    public StoredAttempts? Record { get; set; }

    /// <summary>Whether an operator's request for a retry is waiting.</summary>
    public bool IsUrgent { get; set; }

    /// <summary>The mzxid of the latest such request. It counts once, because this client may be unable to clear it.</summary>
    public long UrgedBy { get; set; }

    /// <summary>The local timestamp before which a crash delay is known to last.</summary>
    public long NotBefore { get; set; } = long.MinValue;
}

/// <summary>A queue's items in delivery order. Each change costs logarithmic time. It is not thread-safe, and does no I/O.</summary>
internal sealed class QueueIndex
{
    private readonly QueueKind _kind;
    private readonly Dictionary<string, BacklogEntry> _entries = new(StringComparer.Ordinal);
    private readonly HashSet<RetrySchedule> _schedules = [];
    private readonly SortedSet<BacklogEntry> _free;
    private readonly SortedSet<BacklogEntry> _untried;
    private HashSet<string> _locked = new(StringComparer.Ordinal);

    public QueueIndex(QueueKind kind)
    {
        _kind = kind;
        var order = Comparer<BacklogEntry>.Create((x, y) => QueueItemName.Compare(kind, (x.Name, x.DueAt), (y.Name, y.DueAt)));
        (_free, _untried) = (new(order), new(order));
    }

    public IReadOnlyCollection<BacklogEntry> Entries => _entries.Values;

    /// <summary>The first free item that has not failed or crashed.</summary>
    public BacklogEntry? FirstUntried => _untried.Min;

    public BacklogEntry? FirstFree => _free.Min;

    public BacklogEntry? LastFree => _free.Max;

    public BacklogEntry? Find(string name) => _entries.GetValueOrDefault(name);

    public bool IsFree(BacklogEntry entry) => entry is { IsInUse: false, IsUnreadable: false } && !_locked.Contains(entry.Name);

    /// <summary>Returns the first free item after one entry, up to and including another.</summary>
    public BacklogEntry? FreeBetween(BacklogEntry after, BacklogEntry last) =>
        _free.GetViewBetween(after, last).FirstOrDefault(entry => _free.Comparer.Compare(entry, after) > 0);

    /// <summary>Offers each item that has been tried to a consumer's schedule, now and whenever it becomes free.</summary>
    public void Subscribe(RetrySchedule schedule)
    {
        if (!_schedules.Add(schedule))
            return;
        foreach (BacklogEntry entry in _free.Where(IsTried))
            schedule.Offer(entry.Name);
    }

    public void Unsubscribe(RetrySchedule schedule) => _schedules.Remove(schedule);

    /// <summary>Returns the entry of a name, which is added if necessary, or null if the name does not fit this kind of queue.</summary>
    public BacklogEntry? Add(string name)
    {
        if (!_entries.TryGetValue(name, out BacklogEntry? entry) && QueueItemName.DueAtOf(_kind, name) is { } dueAt)
            Place(_entries[name] = entry = new(name, dueAt));
        return entry;
    }

    public void Remove(string name)
    {
        if (!_entries.Remove(name, out BacklogEntry? entry))
            return;
        _free.Remove(entry);
        _untried.Remove(entry);
        foreach (RetrySchedule schedule in _schedules)
            schedule.Forget(name);
    }

    /// <summary>Applies the stat of an item, and forgets what was known about an earlier znode or earlier data.</summary>
    public BacklogEntry? Update(string name, in ZnodeStat stat)
    {
        if (Find(name)?.Zxids is { } known && known != (stat.Czxid, stat.Mzxid))
            Remove(name);
        BacklogEntry? entry = Add(name);
        entry?.Zxids = (stat.Czxid, stat.Mzxid);
        return entry;
    }

    public void SetLocked(string name, bool isLocked)
    {
        if ((isLocked ? _locked.Add(name) : _locked.Remove(name)) && Find(name) is { } entry)
            Place(entry);
    }

    public void SetLocks(IEnumerable<string> names)
    {
        HashSet<string> changed = _locked;
        _locked = new(names, StringComparer.Ordinal);
        changed.SymmetricExceptWith(_locked);
        foreach (BacklogEntry entry in changed.Select(Find).OfType<BacklogEntry>())
            Place(entry);
    }

    /// <summary>Files an entry after its state has changed.</summary>
    public void Place(BacklogEntry entry)
    {
        bool isFree = IsFree(entry);
        _ = isFree ? _free.Add(entry) : _free.Remove(entry);
        _ = isFree && !IsTried(entry) ? _untried.Add(entry) : _untried.Remove(entry);
        if (!isFree || !IsTried(entry))
            return;
        foreach (RetrySchedule schedule in _schedules)
            schedule.Offer(entry.Name);
    }

    private static bool IsTried(BacklogEntry entry) => !entry.IsUrgent && (entry.HasFailed || entry.Record is not null);
}
