namespace Coordination.Server.Operations;

/// <summary>
/// Counts the small ephemeral znodes and containers that each application has created while its <see cref="DefaultLimit"/> rejected other
/// growth. They keep its locks, elections and registrations working. <see cref="IdleParents"/> deletes the empty containers.
/// </summary>
/// <remarks>Only the leader counts them, so an election renews the allowance. The tree's own limit always applies.</remarks>
internal sealed class QuotaAllowance
{
    private readonly Dictionary<string, Entry> _znodes = new(StringComparer.Ordinal);
    private readonly Dictionary<Quota, long> _used = [];

    // The paths that the current request has tried to create or delete. The request can still fail, so the next one checks the outcome.
    private readonly List<string> _unsettled = [];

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
    public bool TryTake(Quota quota, string path, long treeBytes, long capacity)
    {
        // Add the path's length, because this class keeps the full path in memory.
        long bytes = treeBytes + path.Length;
        if (bytes > GrowthReserve.MaxZnodeBytes || _used.GetValueOrDefault(quota) + bytes > capacity)
            return false;

        // A multi can delete the znode and create it again. Keep the larger size, because that multi may fail.
        bytes = Math.Max(bytes, Release(path));
        _znodes[path] = new(path, quota, bytes);
        Charge(quota, bytes);
        _unsettled.Add(path);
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

    public void Deleted(string path)
    {
        if (_znodes.ContainsKey(path))
            _unsettled.Add(path);
    }

    private Entry? ParentOf(string path) =>
        _znodes.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(path.AsSpan(0, path.LastIndexOf('/')), out Entry? parent) ? parent : null;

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

    private sealed record Entry(string Path, Quota Quota, long Bytes);
}
