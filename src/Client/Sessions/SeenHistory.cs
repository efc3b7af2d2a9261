namespace Coordination.Client;

/// <summary>
/// Tracks the latest zxid that the client has seen and sends in handshakes. A server that is behind this zxid closes the connection, so
/// reads never go back in time. If all servers keep doing so, their data was replaced, and the client restarts from zxid 0.
/// </summary>
/// <param name="rejectionLimit">How long servers may reject handshakes before the client sends zxid 0.</param>
internal sealed class SeenHistory(TimeSpan rejectionLimit)
{
    private TimeSpan? _refusedSince;
    private bool _isZeroDue;
    private bool _offersZero;

    /// <summary>The highest zxid of any response. It carries over to new sessions, so that reads never go back in time.</summary>
    public long LastZxid { get; private set; }

    public RestoreCheck Restore { get; } = new();

    /// <summary>Whether servers have refused handshakes since the last established connection, as they do after a restore.</summary>
    public bool WasRefused { get; set; }

    /// <summary>The last-seen zxid to send in the next handshake.</summary>
    public long Offer => _offersZero ? 0 : LastZxid;

    /// <summary>Whether servers have refused handshakes, and none has answered one since.</summary>
    public bool IsRefused => _refusedSince is not null;

    /// <summary>
    /// The last zxid that the client saw before it connected by sending zxid 0. It is cleared once a response has shown whether the server
    /// is behind that zxid.
    /// </summary>
    public long ToCompare { get; private set; }

    /// <summary>
    /// Records that a server closed the connection during the handshake, possibly because the server is behind this client. If that
    /// persists, the client sends zxid 0 on every second pass over the servers. Alternating on each handshake would not work: with two
    /// servers, zxid 0 could always go to the same server.
    /// </summary>
    public void HandshakeDropped(TimeSpan now)
    {
        _refusedSince ??= now;
        _isZeroDue = LastZxid != 0 && now - _refusedSince >= rejectionLimit;
    }

    /// <summary>Records that every server was tried without success, and decides whether the next pass sends zxid 0.</summary>
    public void PassFailed() => (_offersZero, _isZeroDue) = (_isZeroDue && !_offersZero, false);

    public void HandshakeAnswered()
    {
        if (_offersZero)
            (ToCompare, LastZxid) = (LastZxid, 0);
        _offersZero = _isZeroDue = false;
        WasRefused |= IsRefused;
        _refusedSince = null;
    }

    public void SessionCreated() => Restore.SessionCreated(Math.Max(LastZxid, ToCompare));

    /// <summary>Records the zxid of a response. A value below 1 means that the response has no zxid.</summary>
    public void OnResponse(long zxid) => LastZxid = Math.Max(LastZxid, zxid);

    /// <summary>
    /// Returns whether the server lacks data that this client has seen, given the first response after a handshake with zxid 0. If not, the
    /// earlier handshakes failed for another reason, such as a proxy that accepted connections and closed them.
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
