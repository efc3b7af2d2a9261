namespace Coordination.Client;

/// <summary>
/// Tracks the latest state that the client has seen. A server with older state closes the connection, so reads never go back in time. If
/// all servers keep closing it, their data was replaced, and the client starts again from zxid 0.
/// </summary>
/// <param name="rejectionLimit">How long servers may reject handshakes before the client offers zxid 0.</param>
internal sealed class SeenHistory(TimeSpan rejectionLimit)
{
    private TimeSpan? _refusedSince;
    private bool _isZeroDue;
    private bool _offersZero;

    /// <summary>The highest zxid of any response. It carries over to new sessions, so that reads never go back in time.</summary>
    public long LastZxid { get; private set; }

    /// <summary>Whether the servers were restored from a backup before the current session.</summary>
    public RestoreCheck Restore { get; } = new();

    /// <summary>Whether servers have refused handshakes since the last established connection, as they do after a restore.</summary>
    public bool WasRefused { get; set; }

    /// <summary>The last-seen zxid to send in the next handshake.</summary>
    public long Offer => _offersZero ? 0 : LastZxid;

    /// <summary>Whether servers have refused handshakes, and none has answered one since.</summary>
    public bool IsRefused => _refusedSince is not null;

    /// <summary>
    /// The zxid that the client had seen before a handshake succeeded by offering 0. It is reset to 0 once a response has shown whether the
    /// server is behind it.
    /// </summary>
    public long ToCompare { get; private set; }

    /// <summary>
    /// Records that a server closed the connection without responding to the handshake, possibly because it is behind this client. If that
    /// persists, every second pass over the servers offers zxid 0. Alternating by handshake would not work: with two servers, the same one
    /// could receive every 0.
    /// </summary>
    public void HandshakeDropped(TimeSpan now)
    {
        _refusedSince ??= now;
        _isZeroDue = LastZxid != 0 && now - _refusedSince >= rejectionLimit;
    }

    /// <summary>Records that a pass over all servers failed to connect.</summary>
    public void PassFailed() => (_offersZero, _isZeroDue) = (_isZeroDue && !_offersZero, false);

    /// <summary>Records that a server responded to the handshake.</summary>
    public void HandshakeAnswered()
    {
        if (_offersZero)
            (ToCompare, LastZxid) = (LastZxid, 0);
        _offersZero = _isZeroDue = false;
        WasRefused |= IsRefused;
        _refusedSince = null;
    }

    /// <summary>Records that a server created a session.</summary>
    public void SessionCreated() => Restore.SessionCreated(Math.Max(LastZxid, ToCompare));

    /// <summary>Records the zxid of a response. A value below 1 means that the response has no zxid.</summary>
    public void OnResponse(long zxid) => LastZxid = Math.Max(LastZxid, zxid);

    /// <summary>
    /// Returns whether the server lacks state that this client has seen, based on the first response after a handshake with zxid 0. If it
    /// lacks nothing, it was only unreachable, for example behind a proxy that accepted connections and closed them.
    /// </summary>
    public bool IsAheadOf(long zxid)
    {
        if (zxid <= 0)
            return false;

        bool isAhead = zxid < ToCompare;
        ToCompare = 0;
        return isAhead;
    }
}
