using System.Diagnostics;

namespace Coordination.Dashboard;

/// <summary>
/// Shares scans and reads between viewers. An item that is not requested for the idle timeout is removed, and the cancellation token that
/// it was created with is canceled.
/// </summary>
internal sealed class IdleCache<T>(BackgroundWork work, int capacity)
    where T : class
{
    private readonly Lock _gate = new();
    private readonly Dictionary<object, Entry> _entries = [];

    /// <summary>Returns the item for a key. A full cache evicts the item that was least recently used.</summary>
    public T GetOrAdd(object key, Func<CancellationToken, T> create) => TryGetOrAdd(key, create, TimeSpan.Zero)!;

    /// <summary>
    /// Like <see cref="GetOrAdd"/>, but returns null instead of evicting a recently used item, so that viewers do not keep canceling each
    /// other's scans.
    /// </summary>
    public T? TryGetOrAdd(object key, Func<CancellationToken, T> create, TimeSpan recently)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue(key, out Entry? entry) || entry.Idle.IsCancellationRequested)
            {
                Remove(key);
                if (_entries.Count >= capacity)
                {
                    (object oldestKey, Entry oldest) = _entries.MinBy(static pair => pair.Value.UsedAt);
                    if (Stopwatch.GetElapsedTime(oldest.UsedAt) < recently)
                        return null;
                    Remove(oldestKey);
                }

                var idle = new CancellationTokenSource();
                Entry added = _entries[key] = entry = new(create(idle.Token), idle, work.Stopping.UnsafeRegister(_ => idle.Cancel(), state: null));
                idle.Token.UnsafeRegister(_ => ThreadPool.UnsafeQueueUserWorkItem(_ => Forget(key, added), state: null), state: null);
            }

            entry.UsedAt = Stopwatch.GetTimestamp();
            entry.Idle.CancelAfter(work.IdleTimeout);
            return entry.Item;
        }
    }

    public void Clear()
    {
        lock (_gate)
        {
            foreach (object key in _entries.Keys.ToList())
                Remove(key);
        }
    }

    /// <summary>Removes an item, and cancels its token from a timer so that cancellation callbacks do not run under the lock.</summary>
    private void Remove(object key)
    {
        if (_entries.Remove(key, out Entry? entry))
            entry.Idle.CancelAfter(TimeSpan.Zero);
    }

    private void Forget(object key, Entry entry)
    {
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(key) == entry)
                _entries.Remove(key);
        }

        // A canceled source has released its timer and needs no disposal.
        entry.Link.Dispose();
    }

    private sealed class Entry(T item, CancellationTokenSource idle, CancellationTokenRegistration link)
    {
        public T Item => item;

        public CancellationTokenSource Idle => idle;

        public CancellationTokenRegistration Link => link;

        public long UsedAt { get; set; }
    }
}
