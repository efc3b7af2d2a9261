using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A queue's items in delivery order. Each change costs logarithmic time. It is not thread-safe, and does no I/O.</summary>
internal sealed class QueueIndex
{
    private readonly QueueKind _kind;
    private readonly Dictionary<string, BacklogEntry> _entries = new(StringComparer.Ordinal);
    private readonly RetrySchedule _retries;
    private readonly SortedSet<BacklogEntry> _free;
    private readonly SortedSet<BacklogEntry> _untried;
    private HashSet<string> _locked = new(StringComparer.Ordinal);

    public QueueIndex(QueueKind kind, RetrySchedule retries)
    {
        (_kind, _retries) = (kind, retries);
        var order = Comparer<BacklogEntry>.Create((x, y) => QueueItemName.Compare(kind, (x.Name, x.DueAt), (y.Name, y.DueAt)));
        (_free, _untried) = (new(order), new(order));
    }

    public IReadOnlyCollection<BacklogEntry> Entries => _entries.Values;

    public IReadOnlyCollection<BacklogEntry> Free => _free;

    /// <summary>The first free item that has not failed or crashed.</summary>
    public BacklogEntry? FirstUntried => _untried.Min;

    public BacklogEntry? FirstFree => _free.Min;

    public BacklogEntry? LastFree => _free.Max;

    public BacklogEntry? Find(string name) => _entries.GetValueOrDefault(name);

    /// <summary>Whether no consumer is known to have the item.</summary>
    public bool IsIdle(BacklogEntry entry) => entry.IsAvailable && !_locked.Contains(entry.Name);

    public bool IsFree(BacklogEntry entry) => IsIdle(entry) && !entry.IsParked;

    /// <summary>Returns the first free item after one entry, up to and including another.</summary>
    public BacklogEntry? FreeBetween(BacklogEntry after, BacklogEntry last) =>
        _free.GetViewBetween(after, last).FirstOrDefault(entry => _free.Comparer.Compare(entry, after) > 0);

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
        _retries.Forget(name);
    }

    /// <summary>Applies the stat of an item, and forgets what was known about an earlier znode or earlier data.</summary>
    public BacklogEntry? Update(string name, in ZnodeStat stat)
    {
        if (Find(name)?.Zxids is { } known && known != (stat.Czxid, stat.Mzxid))
            Remove(name);
        BacklogEntry? entry = Add(name);
        entry?.SeeItem(stat);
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
        _ = isFree && !entry.IsTried ? _untried.Add(entry) : _untried.Remove(entry);
        if (entry.IsParked)
            _retries.Forget(entry.Name);
        else if (isFree && entry.IsTried)
            _retries.Offer(entry.Name);
    }
}
