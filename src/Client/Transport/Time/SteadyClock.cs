namespace Coordination.Client;

/// <summary>
/// Combines a monotonic clock, which may pause while the machine is suspended, with the wall clock, which can be set. A forward jump of the
/// wall clock counts as a suspension, and a backward jump is ignored. So this clock never runs backward, and an error makes a session count
/// as lost too early, never too late.
/// </summary>
internal sealed class SteadyClock(Func<TimeSpan> monotonic, Func<TimeSpan> wall) : IClientClock
{
    private static readonly TimeSpan MinJump = TimeSpan.FromSeconds(1);

    // Readings within this tolerance need no lock. Gradual corrections of the wall clock eventually exceed it and only reset the baseline.
    private static readonly long Tolerance = TimeSpan.FromMilliseconds(50).Ticks;

    private readonly Lock _gate = new();
    private long _lead = (wall() - monotonic()).Ticks;
    private long _suspended;

    /// <inheritdoc/>
    public TimeSpan Now
    {
        get
        {
            TimeSpan now = monotonic();
            long lead = (wall() - now).Ticks;
            return Math.Abs(lead - Volatile.Read(ref _lead)) < Tolerance
                ? now + new TimeSpan(Volatile.Read(ref _suspended))
                : Adjust();
        }
    }

    private TimeSpan Adjust()
    {
        lock (_gate)
        {
            TimeSpan now = monotonic();
            long lead = (wall() - now).Ticks;
            long jump = lead - _lead;

            // Write the offset first, so that a lock-free reader that sees the new baseline also sees the offset.
            if (jump > MinJump.Ticks)
                Volatile.Write(ref _suspended, _suspended + jump);
            Volatile.Write(ref _lead, lead);
            return now + new TimeSpan(_suspended);
        }
    }
}
