namespace Coordination.Recipes;

/// <summary>Notices that members keep leaving soon after they have joined.</summary>
internal sealed class CrashLoopDetector(TimeProvider time)
{
    // The members of the first update joined at an unknown time.
    private Dictionary<string, long?>? _joinedAt;
    private long? _lastEarlyLeave;

    /// <summary>Returns whether a member has just left within the window after its join, and within the window after another such leave.</summary>
    public bool Update(IEnumerable<string> members, TimeSpan window)
    {
        long now = time.GetTimestamp();
        bool IsRecent(long? instant) => instant is { } then && time.GetElapsedTime(then, now) < window;

        Dictionary<string, long?> current = members.ToDictionary(static id => id, id => _joinedAt?.GetValueOrDefault(id, now), StringComparer.Ordinal);
        bool hasEarlyLeave = _joinedAt?.Any(member => !current.ContainsKey(member.Key) && IsRecent(member.Value)) ?? false;
        bool isLoop = hasEarlyLeave && IsRecent(_lastEarlyLeave);
        _joinedAt = current;
        if (hasEarlyLeave)
            _lastEarlyLeave = now;
        return isLoop;
    }
}
