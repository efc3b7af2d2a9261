using System.Diagnostics.CodeAnalysis;

namespace Coordination.Server.Operations;

/// <summary>
/// Counts the small ephemeral znodes and containers that each application has created while its <see cref="DefaultLimit"/> rejected other
/// growth. They keep its locks, elections and registrations working.
/// </summary>
/// <remarks>Only the leader counts them, so an election renews the allowance. The tree's own limit always applies.</remarks>
internal sealed class QuotaAllowance
{
    /// <summary>
    /// How long a container may stay empty, in milliseconds. Otherwise the parents of rejected znodes would use up the allowance for good,
    /// and those of released locks would use it until the next periodic scan.
    /// </summary>
    public const long ContainerWait = 1000;

    private readonly Dictionary<string, Entry> _znodes = new(StringComparer.Ordinal);
    private readonly Dictionary<Quota, long> _used = [];

    // A container can be queued several times. Only its latest check counts, so that a busy lock keeps its container.
    private readonly Queue<(string Path, long DueAt)> _containers = new();

    // The paths that the current request has tried to create or delete. The request can still fail, so the next one checks the outcome.
    private readonly List<string> _unsettled = [];

    /// <summary>The wall-clock time at which <see cref="TryTakeContainer"/> next has work, or null.</summary>
    public long? NextContainerAt => _containers.TryPeek(out (string Path, long DueAt) oldest) ? oldest.DueAt : null;

    /// <summary>Whether a znode uses the allowance. A multi gets no credit for freeing it, or the allowance could become lasting data.</summary>
    public bool Counts(string path) => _znodes.ContainsKey(path);

    /// <summary>Starts a request, after releasing the znodes that the previous one has deleted or has failed to create.</summary>
    public void Begin(PendingChanges pending)
    {
        foreach (string path in _unsettled)
        {
            if (!pending.Find(path).Exists)
                Release(path);
        }

        _unsettled.Clear();
    }

    /// <summary>Counts a new znode. Returns false if it is too large, or if the quota's znodes would exceed <paramref name="capacity"/>.</summary>
    public bool TryTake(Quota quota, in TemporaryZnode znode, long capacity, long now)
    {
        // Add the path's length, because this class keeps the full path in memory.
        long bytes = znode.Bytes + znode.Path.Length;
        if (bytes > GrowthReserve.MaxZnodeBytes || _used.GetValueOrDefault(quota) + bytes > capacity)
            return false;

        // A multi can delete the znode and create it again. Keep the larger size, because that multi may fail.
        bytes = Math.Max(bytes, Release(znode.Path));
        Entry entry = _znodes[znode.Path] = new(znode.Path, quota, bytes);
        Charge(quota, bytes);
        _unsettled.Add(znode.Path);
        if (znode.IsContainer)
            ScheduleCheck(entry, now);
        return true;
    }

    /// <summary>
    /// Notes that a create has passed the quota check. If it did not need the allowance, its parents become ordinary containers, because
    /// the new znode may keep them for good.
    /// </summary>
    public void Accepted(string path)
    {
        if (_znodes.Count == 0 || _znodes.ContainsKey(path))
            return;

        for (Entry? parent = ParentOf(path); parent is not null; parent = ParentOf(parent.Path))
            Release(parent.Path);
    }

    public void Deleted(string path, long now)
    {
        if (_znodes.Count == 0)
            return;

        if (_znodes.ContainsKey(path))
            _unsettled.Add(path);
        if (ParentOf(path) is { } parent)
            ScheduleCheck(parent, now);
    }

    /// <summary>Takes the path of a container that was created, or last lost a child, more than <see cref="ContainerWait"/> ago.</summary>
    public bool TryTakeContainer(long now, [NotNullWhen(true)] out string? path)
    {
        // A time that is too far ahead means that the wall clock was set back. That check must not block the ones after it.
        while (NextContainerAt is { } due && (due <= now || due > DueAfter(now)))
        {
            path = _containers.Dequeue().Path;
            if (_znodes.TryGetValue(path, out Entry? entry) && entry.DueAt == due)
                return true;
        }

        path = null;
        return false;
    }

    private static long DueAfter(long now) => now + ContainerWait + 1;

    private Entry? ParentOf(string path) =>
        _znodes.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path.AsSpan(0, path.LastIndexOf('/')), out Entry? parent) ? parent : null;

    private void ScheduleCheck(Entry container, long now)
    {
        if (container.DueAt == DueAfter(now))
            return;

        container.DueAt = DueAfter(now);
        _containers.Enqueue((container.Path, container.DueAt));
    }

    /// <summary>Stops counting a znode, and returns the bytes that it used.</summary>
    private long Release(string path)
    {
        if (!_znodes.Remove(path, out Entry? entry))
            return 0;

        Charge(entry.Quota, -entry.Bytes);
        return entry.Bytes;
    }

    private void Charge(Quota quota, long bytes)
    {
        long total = _used.GetValueOrDefault(quota) + bytes;
        if (total > 0)
            _used[quota] = total;
        else
            _used.Remove(quota);
    }

    private sealed record Entry(string Path, Quota Quota, long Bytes)
    {
        public long DueAt { get; set; }
    }
}

/// <summary>An ephemeral znode or an empty container that a request creates.</summary>
/// <param name="Bytes">The memory that it adds to the tree.</param>
internal readonly record struct TemporaryZnode(string Path, long Bytes, bool IsContainer);
