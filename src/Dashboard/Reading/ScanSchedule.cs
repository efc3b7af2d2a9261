using Coordination.Client;

namespace Coordination.Dashboard;

/// <summary>Knows how old a scan's result is, and when its next pass is due. Other threads may only read <see cref="Age"/>.</summary>
/// <param name="session">Returns the client's session, which is a new object for each connection.</param>
internal sealed class ScanSchedule(Func<SessionInfo> session, TimeProvider time)
{
    private long _readAt = time.GetTimestamp();
    private long _start;
    private long _end;
    private SessionInfo? _connection;
    private TimeSpan _lastPass;
    private TimeSpan _cost;

    public TimeSpan Age => time.GetElapsedTime(Volatile.Read(ref _readAt));

    public void BeginPass() => (_start, _connection) = (time.GetTimestamp(), session());

    public void EndPass()
    {
        _end = time.GetTimestamp();
        TimeSpan took = time.GetElapsedTime(_start, _end);

        // One slow pass may have waited for the server. Only two in a row show that the tree is large.
        _cost = took < _lastPass ? took : _lastPass;
        _lastPass = took;
        Volatile.Write(ref _readAt, Math.Max(_readAt, _start));
    }

    /// <summary>Records that the result is still current, because its watch has reported no change.</summary>
    public void MarkCurrent() => Volatile.Write(ref _readAt, time.GetTimestamp());

    /// <summary>Whether the pause is over. It lasts <paramref name="factor"/> times as long as a pass, but only the minimum after a reconnect.</summary>
    public bool IsDue(TimeSpan minimum, int factor = 10)
    {
        TimeSpan paused = time.GetElapsedTime(_end);
        return paused >= minimum && (paused >= _cost * factor || session() != _connection);
    }
}
