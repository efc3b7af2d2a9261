using System.Runtime.InteropServices;
using Coordination.Protocol;

namespace Coordination.Server.Sessions;

/// <summary>
/// The sessions that were active on this server since the leader's last ping. Each is listed once, so the list is bounded by the number of
/// sessions.
/// </summary>
internal sealed class TouchedSessions
{
    private const int MaxUnknown = 10_000;

    private List<SessionTouch> _touched = [];
    private List<SessionTouch> _taken = [];
    private readonly HashSet<long> _unknown = [];
    private long _round = 1;

    public int Count => _touched.Count;

    public void Add(Session session)
    {
        if (session.TouchRound == _round)
            return;

        session.TouchRound = _round;
        _touched.Add(new SessionTouch(session.Id, session.NegotiatedMilliseconds));
    }

    /// <summary>
    /// Records activity that an observer reported for a session whose creation this server has not applied yet. Reports beyond a fixed
    /// limit are dropped, which is harmless because the session is reported again when it is next active.
    /// </summary>
    public void AddUnknown(SessionTouch touch)
    {
        if (_unknown.Count < MaxUnknown && _unknown.Add(touch.SessionId))
            _touched.Add(touch);
    }

    /// <summary>Returns the sessions that were active since the last call. The span is valid until the next call.</summary>
    public ReadOnlySpan<SessionTouch> Take()
    {
        (_touched, _taken) = (_taken, _touched);
        _touched.Clear();
        _unknown.Clear();
        _round++;
        return CollectionsMarshal.AsSpan(_taken);
    }
}
