namespace Coordination.Server.Sessions;

/// <summary>
/// The global sessions that ended recently. With local sessions enabled, a leader assumes that an unknown session is local to the
/// forwarding server. A global session never becomes local again, but its writes can still be in flight after it ends.
/// </summary>
/// <param name="memoryMilliseconds">How long a session is remembered. It must exceed the time that a write can be in flight.</param>
internal sealed class EndedSessions(long memoryMilliseconds)
{
    private readonly HashSet<long> _ids = [];
    private readonly Queue<(long Id, long Until)> _order = new();

    public int Count => _ids.Count;

    /// <summary>Records that a session has ended.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    public void Add(long id, long now)
    {
        Forget(now);
        if (_ids.Add(id))
            _order.Enqueue((id, now + memoryMilliseconds));
    }

    /// <summary>Whether a session ended recently.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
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
