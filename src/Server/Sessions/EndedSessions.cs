namespace Coordination.Server.Sessions;

/// <summary>
/// Remembers the global sessions that ended recently, because their writes can still be in flight. With local sessions enabled, the leader
/// would otherwise mistake such a session for a local session of the forwarding server.
/// </summary>
/// <param name="memoryMilliseconds">How long a session is remembered. It must exceed the time that a write can be in flight.</param>
internal sealed class EndedSessions(long memoryMilliseconds)
{
    private readonly HashSet<long> _ids = [];
    private readonly Queue<(long Id, long Until)> _order = new();

    public int Count => _ids.Count;

    /// <summary>Records that a session ended at <paramref name="now"/>, in monotonic milliseconds.</summary>
    public void Add(long id, long now)
    {
        Forget(now);
        if (_ids.Add(id))
            _order.Enqueue((id, now + memoryMilliseconds));
    }

    public bool Contains(long id, long now)
    {
        Forget(now);
        return _ids.Contains(id);
    }

    private void Forget(long now)
    {
        while (_order.TryPeek(out (long Id, long Until) oldest) && oldest.Until <= now)
            _ids.Remove(_order.Dequeue().Id);
    }
}
