using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Notices that members keep leaving soon after they have joined.</summary>
internal sealed class CrashLoopDetector(TimeProvider time)
{
    // Changed in place, so that a join or a leave allocates the same in a group of any size.
    private readonly Dictionary<string, (long? JoinedAt, long LastUpdate)> _members = new(StringComparer.Ordinal);
    private long _updates;
    private long? _lastEarlyLeave;
    private long _loopEnd = long.MinValue;

    /// <summary>Whether two members have recently left soon after their joins and soon after each other. Any thread can read it.</summary>
    public bool IsLooping => time.GetTimestamp() < Volatile.Read(ref _loopEnd);

    /// <summary>The timestamp of the latest leave that was part of a loop.</summary>
    public long? LastCrash { get; private set; }

    /// <summary>A member that crashes within one session timeout disappears within two, so this is three.</summary>
    public static TimeSpan WindowOf(ICoordinationClient client) => 3 * client.Session.Timeout;

    /// <summary>Whether a member of the last update was seen to join within the window.</summary>
    public bool IsNew(string member, TimeSpan window) => _members.GetValueOrDefault(member).JoinedAt is { } joined && time.GetElapsedTime(joined) < window;

    /// <param name="window">The longest time that counts as recent or soon.</param>
    public void Update(IEnumerable<string> members, TimeSpan window)
    {
        long now = time.GetTimestamp();
        bool IsRecent(long? instant) => instant is { } then && time.GetElapsedTime(then, now) < window;

        // The members of the first update joined at an unknown time.
        long? joinedAt = _updates == 0 ? null : now;
        _updates++;
        foreach (string id in members)
            _members[id] = (_members.TryGetValue(id, out var known) ? known.JoinedAt : joinedAt, _updates);

        bool hasEarlyLeave = false;
        foreach ((string id, var left) in _members.Where(member => member.Value.LastUpdate != _updates))
        {
            hasEarlyLeave |= IsRecent(left.JoinedAt);
            _members.Remove(id);
        }

        if (!hasEarlyLeave)
            return;

        if (IsRecent(_lastEarlyLeave))
        {
            LastCrash = now;
            Volatile.Write(ref _loopEnd, now + (long)(window.TotalSeconds * time.TimestampFrequency));
        }

        _lastEarlyLeave = now;
    }
}
