namespace Coordination.Server.Operations;

/// <summary>
/// Lets small ephemeral znodes and containers exceed the tree's limit, so that locks, elections and registrations work in a full tree. A
/// session gets only a share, because the application that filled the tree keeps trying, and would otherwise fill the reserve too.
/// </summary>
/// <remarks>Only the leader knows the shares, so they start again after an election. The total is checked against the tree's size.</remarks>
/// <param name="size">How far the tree may exceed its limit, in bytes.</param>
internal sealed class GrowthReserve(long size)
{
    /// <summary>The most that one znode may take from the reserve.</summary>
    public const int MaxZnodeBytes = 4096;

    private const int Shares = 16;

    private readonly Dictionary<string, (long Session, long Bytes)> _znodes = new(StringComparer.Ordinal);
    private readonly Dictionary<long, long> _used = [];

    // The current request's creates and deletes, in order. A delete has no bytes. A multi can still fail, so they count only afterwards.
    private readonly List<(string Path, long Bytes)> _changes = [];
    private long _session;
    private long _requested;
    private bool _isDisqualified;
    private bool _isGranted;

    /// <summary>Starts a request, and records what the previous one took and released.</summary>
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

    /// <summary>Forgets the current request.</summary>
    public void RollBack()
    {
        _changes.Clear();
        (_requested, _isDisqualified, _isGranted) = (0, false, false);
    }

    /// <summary>Notes that the request creates an ephemeral znode or a container. Returns false if it is too large for the reserve.</summary>
    public bool TryRequest(long session, string path, long bytes)
    {
        // The whole path counts, because this class keeps it.
        bytes += path.Length;
        if (bytes > MaxZnodeBytes)
            return false;

        _changes.Add((path, bytes));
        (_session, _requested) = (session, _requested + bytes);
        return true;
    }

    /// <summary>Notes that the request grows the tree in a way that the reserve is not for.</summary>
    public void Disqualify() => _isDisqualified = true;

    /// <summary>Notes that the request deletes a znode.</summary>
    public void Release(string path)
    {
        if (_znodes.Count > 0 || _requested > 0)
            _changes.Add((path, 0));
    }

    /// <summary>Decides whether the request may leave the tree this many bytes above its limit.</summary>
    public bool TryGrant(long excess) =>
        _isGranted = !_isDisqualified && excess <= size && _used.GetValueOrDefault(_session) + _requested <= size / Shares;

    private void Charge(long session, long bytes)
    {
        long total = _used.GetValueOrDefault(session) + bytes;
        if (total > 0)
            _used[session] = total;
        else
            _used.Remove(session);
    }
}
