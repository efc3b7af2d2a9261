namespace Coordination.Client;

/// <summary>
/// Combines a monotonic clock, which may pause while the machine is suspended, with the wall clock, which can be set. A forward jump of the
/// wall clock counts as time spent suspended, and a backward jump is ignored. This clock therefore never runs backward, and a wrong guess
/// can only make the client presume its session lost too early, never too late.
/// </summary>
internal sealed class SteadyClock(Func<TimeSpan> monotonic, Func<TimeSpan> wall) : IClientClock
{
    private static readonly TimeSpan MinJump = TimeSpan.FromSeconds(1);

    // _lead is the last recorded difference between the wall clock and the monotonic clock. While the actual difference is within this
    // tolerance of _lead, reading the time takes no lock. A larger change updates _lead, and counts as a suspension only above MinJump.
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

            // Write _suspended first, so that a lock-free reader that sees the new _lead also sees the new _suspended.
            if (jump > MinJump.Ticks)
                Volatile.Write(ref _suspended, _suspended + jump);
            Volatile.Write(ref _lead, lead);
            return now + new TimeSpan(_suspended);
        }
    }
}
