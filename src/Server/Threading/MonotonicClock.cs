using Coordination.Server.Replication;

namespace Coordination.Server.Threading;

/// <summary>The server's only clock. It provides monotonic and wall-clock milliseconds.</summary>
/// <param name="isManual">Whether a test advances the time manually.</param>
internal sealed class MonotonicClock(TimeProvider time, bool isManual = false)
{
    public static readonly MonotonicClock Real = new(TimeProvider.System);

    private readonly long _ticksPerMillisecond = Math.Max(1, time.TimestampFrequency / 1000);

    public TimeProvider Provider => time;

    /// <summary>
    /// Whether a test advances the clock manually. A thread cannot sleep on such a clock, and a jump in its time does not mean that the
    /// process was paused.
    /// </summary>
    public bool IsManual => isManual;

    public long Milliseconds => time.GetTimestamp() / _ticksPerMillisecond;

    public ReplicaTime Now
    {
        get
        {
            long now = Milliseconds;
            return new ReplicaTime(now, time.GetUtcNow().ToUnixTimeMilliseconds(), isManual ? Real.Milliseconds - now : 0);
        }
    }
}
