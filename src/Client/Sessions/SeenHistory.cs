namespace Coordination.Client;

/// <summary>
/// Tracks the latest state that the client has seen. A server with older state closes the connection, so reads never go back in time. If
/// all servers keep doing so, their data was replaced, and the client starts over.
/// </summary>
/// <param name="patience">For how long servers may refuse before zero is offered.</param>
internal sealed class SeenHistory(TimeSpan patience)
{
    private TimeSpan? _refusedSince;
    private bool _isZeroDue;
    private bool _offersZero;

    /// <summary>The highest zxid of any reply. Carried into new sessions too: the client must never see an older state than it has seen.</summary>
    public long LastZxid { get; private set; }

    /// <summary>Whether the servers were restored from a backup before the current session.</summary>
    public RestoreCheck Restore { get; } = new();

    /// <summary>Whether servers have refused handshakes since the last established connection, as they do after a restore.</summary>
    public bool WasRefused { get; set; }

    /// <summary>What the next handshake offers.</summary>
    public long Offer => _offersZero ? 0 : LastZxid;

    /// <summary>Whether servers have refused handshakes, and none has answered one since.</summary>
    public bool IsRefused => _refusedSince is not null;

    /// <summary>
    /// What had been seen when a handshake succeeded only because it offered zero; 0 once an answer has told whether the server is behind that.
    /// </summary>
    public long ToCompare { get; private set; }

    /// <summary>
    /// A server accepted the connection and closed it before answering the handshake: it may be behind what this client has seen. When
    /// that has gone on for long, every other pass over the servers offers zero instead. Not every other handshake: of two servers one might
    /// get all of those.
    /// </summary>
    /// <param name="now">The time.</param>
    public void HandshakeCutOff(TimeSpan now)
    {
        _refusedSince ??= now;
        _isZeroDue = LastZxid != 0 && now - _refusedSince >= patience;
    }

    /// <summary>Every server was tried in vain.</summary>
    public void PassFailed() => (_offersZero, _isZeroDue) = (_isZeroDue && !_offersZero, false);

    /// <summary>A server answered the handshake.</summary>
    public void HandshakeAnswered()
    {
        if (_offersZero)
            (ToCompare, LastZxid) = (LastZxid, 0);
        _offersZero = _isZeroDue = false;
        WasRefused |= IsRefused;
        _refusedSince = null;
    }

    /// <summary>A server has created a session.</summary>
    public void SessionCreated() => Restore.SessionCreated(Math.Max(LastZxid, ToCompare));

    /// <summary>A request was answered.</summary>
    /// <param name="zxid">The zxid of the answer; what is no zxid is below 1.</param>
    public void Answered(long zxid) => LastZxid = Math.Max(LastZxid, zxid);

    /// <summary>
    /// Compares the first answer after a handshake that offered zero. A server that is not behind was only out of reach: whatever stands before
    /// it, a proxy for example, had accepted the connections and closed them.
    /// </summary>
    /// <param name="zxid">The zxid of an answer.</param>
    /// <returns>Whether the server lacks what this client has seen.</returns>
    public bool IsAheadOf(long zxid)
    {
        if (zxid <= 0)
            return false;

        bool isAhead = zxid < ToCompare;
        ToCompare = 0;
        return isAhead;
    }
}
