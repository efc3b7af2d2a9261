namespace Coordination.Server.Sessions;

/// <summary>
/// Generates session ids as Apache does. The first id has the server id in the top byte, then 40 bits of a millisecond clock, then 16 zero
/// bits. Each later id is one higher.
/// </summary>
internal sealed class SessionIds
{
    private long _next;

    /// <param name="serverId">The server's id, 1 for a standalone server.</param>
    /// <param name="seedMilliseconds">A clock reading that is higher at every start of this server.</param>
    public SessionIds(byte serverId, long seedMilliseconds)
    {
        _next = First(serverId, seedMilliseconds);

        // Skip long.MinValue, because an ephemeralOwner with that value marks a container znode.
        if (_next == long.MinValue)
            _next++;
    }

    /// <summary>The first session id that a server would assign if it started at the given time.</summary>
    public static long First(byte serverId, long milliseconds) =>
        unchecked(((long)serverId << 56) | (long)((ulong)(milliseconds << 24) >> 8));

    public long Next() => unchecked(_next++);

    /// <summary>Advances the sequence past an id that is in use, in case the clock was set back between two starts.</summary>
    public void SkipPast(long id)
    {
        if ((id >> 56) == (_next >> 56) && id >= _next)
            _next = id + 1;
    }
}
