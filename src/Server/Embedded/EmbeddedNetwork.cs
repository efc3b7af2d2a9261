namespace Coordination.Server.Embedded;

/// <summary>Decides which members of an <see cref="EmbeddedEnsemble"/> can reach each other.</summary>
/// <remarks>
/// When a test controls the clock, the members' own timeouts for silent peers are off, because a jump of the clock would trigger them for
/// healthy members too. Instead, this class disconnects a member that has been paused for <c>syncLimit</c> ticks on that clock.
/// </remarks>
internal sealed class EmbeddedNetwork(IReadOnlyList<EmbeddedMember> members, EmbeddedEnsembleOptions options)
{
    private readonly TimeProvider? _time = options.ManualTime;
    private readonly TimeSpan _syncLimit = TimeSpan.FromMilliseconds(Math.Min(options.TickTime.TotalMilliseconds * options.SyncLimit, int.MaxValue));
    private readonly Lock _gate = new();
    private readonly Dictionary<long, Pause> _pauses = [];
    private Dictionary<long, int>? _groups;

    /// <param name="groups">The new partition: the group number of each member. A member without a group is isolated.</param>
    public void Partition(Dictionary<long, int> groups)
    {
        lock (_gate)
        {
            _groups = groups;
            Apply();
        }
    }

    /// <summary>
    /// If a test controls the clock, starts a timer that disconnects a member that has just paused. When the pause ends, cancels the timer
    /// and lets the member reconnect.
    /// </summary>
    public void StateChanged(EmbeddedMember member)
    {
        if (_time is null)
            return;

        lock (_gate)
        {
            if (member.State == EmbeddedMemberState.Paused)
            {
                Pause pause = new();
                if (_pauses.TryAdd(member.Id, pause))
                    pause.Timer = _time.CreateTimer(_ => TimeOut(pause), null, _syncLimit, Timeout.InfiniteTimeSpan);
            }
            else if (_pauses.Remove(member.Id, out Pause? ended))
            {
                ended.Timer?.Dispose();
                Apply();
            }
        }
    }

    private void TimeOut(Pause pause)
    {
        lock (_gate)
        {
            pause.HasTimedOut = true;
            Apply();
        }
    }

    private void Apply()
    {
        foreach (EmbeddedMember member in members)
            member.Gate.Block(members.Select(static other => other.Id).Where(other => other != member.Id && !CanReach(member.Id, other)));
    }

    private bool CanReach(long from, long to)
    {
        if (_pauses.GetValueOrDefault(from)?.HasTimedOut == true || _pauses.GetValueOrDefault(to)?.HasTimedOut == true)
            return false;
        return _groups is null || (_groups.TryGetValue(from, out int group) && _groups.GetValueOrDefault(to, -1) == group);
    }

    private sealed class Pause
    {
        public ITimer? Timer { get; set; }

        public bool HasTimedOut { get; set; }
    }
}
