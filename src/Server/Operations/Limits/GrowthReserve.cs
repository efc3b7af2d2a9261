namespace Coordination.Server.Operations;

/// <summary>
/// Lets small ephemeral znodes, containers and quotas exceed the tree's memory limit, so that locks, elections and registrations work in a
/// full tree. Each session may use only 1/16 of this reserve, or the application that filled the tree would fill the reserve too.
/// </summary>
/// <remarks>
/// Only the leader tracks how much each session uses, so an election resets those amounts. The limit on the whole reserve still holds after
/// an election, because it is checked against the tree's actual size.
/// </remarks>
internal sealed class GrowthReserve(TreeLimit limit)
{
    /// <summary>The maximum number of bytes that one znode may take from the reserve.</summary>
    public const int MaxZnodeBytes = 4096;

    private const int Shares = 16;

    private readonly Dictionary<string, (long Session, long Bytes)> _znodes = new(StringComparer.Ordinal);
    private readonly Dictionary<long, long> _used = [];

    // The current request's creates and deletes, in order; a delete has Bytes = 0. They change the sessions' usage of the reserve only when
    // the next request begins, because a multi can still fail and be rolled back.
    private readonly List<(string Path, long Bytes)> _changes = [];
    private long _session;
    private long _requested;
    private bool _isDisqualified;
    private bool _isGranted;

    /// <summary>Starts a request, after updating each session's reserve usage with the previous request's creates and deletes.</summary>
    public void Begin()
    {
        foreach ((string path, long bytes) in _changes)
        {
            if (bytes == 0 && _znodes.Remove(path, out (long Session, long Bytes) taken))
                Charge(taken.Session, -taken.Bytes);
            else if (bytes > 0 && _isGranted && _znodes.TryAdd(path, (_session, bytes)))
                Charge(_session, bytes);
        }

        RollBack();
    }

    public void RollBack()
    {
        _changes.Clear();
        (_session, _requested, _isDisqualified, _isGranted) = (0, 0, false, false);
    }

    /// <summary>Notes that the request creates an ephemeral znode or a container. Returns false if it is too large for the reserve.</summary>
    public bool TryRequest(long session, string path, long bytes)
    {
        // Add the path's length, because this class keeps the full path in memory.
        bytes += path.Length;
        if (bytes > MaxZnodeBytes)
            return false;

        _changes.Add((path, bytes));
        (_session, _requested) = (session, _requested + bytes);
        return true;
    }

    /// <summary>Bars the request from the reserve, because it adds something other than a small ephemeral znode or container.</summary>
    public void Disqualify() => _isDisqualified = true;

    /// <summary>Notes that the request deletes a znode, so that any reserve bytes the znode used are returned to its session.</summary>
    public void Release(string path)
    {
        if (_znodes.Count > 0 || _requested > 0)
            _changes.Add((path, 0));
    }

    /// <summary>Decides whether the request may leave the tree this many bytes above its limit.</summary>
    public bool TryGrant(long excess) =>
        _isGranted = !_isDisqualified && excess <= limit.ReserveBytes && _used.GetValueOrDefault(_session) + _requested <= limit.ReserveBytes / Shares;

    private void Charge(long session, long bytes)
    {
        long total = _used.GetValueOrDefault(session) + bytes;
        if (total > 0)
            _used[session] = total;
        else
            _used.Remove(session);
    }
}
