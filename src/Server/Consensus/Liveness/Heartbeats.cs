using Coordination.Protocol;

namespace Coordination.Server.Consensus.Liveness;

/// <summary>
/// Records which voters take part in heartbeats. A member announces its heartbeat timeout in every election notification. Apache servers
/// announce none, so only <c>syncLimit</c> applies to them.
/// </summary>
/// <param name="timeout">This server's heartbeat timeout in milliseconds, or 0 if heartbeats are off.</param>
internal sealed class Heartbeats(int timeout)
{
    /// <summary>The number of heartbeats that are sent within one timeout.</summary>
    public const int PerTimeout = 6;

    private readonly Dictionary<long, (int Timeout, long LastReceivedAt)> _voters = [];

    public bool IsEnabled => timeout > 0;

    public static int IntervalOf(int timeout) => Math.Max(1, timeout / PerTimeout);

    /// <summary>
    /// Records the heartbeat timeout in a voter's notification. It replaces the earlier value, because the voter may have restarted with
    /// another release.
    /// </summary>
    public void Observe(long sid, in ElectionNotification notification, long now)
    {
        if (IsEnabled)
            _voters[sid] = (notification.HeartbeatTimeout, now);
    }

    /// <summary>A voter's heartbeat timeout: the longer of its own and this server's, or 0 if either has heartbeats turned off.</summary>
    public int TimeoutFor(long sid) => _voters.GetValueOrDefault(sid).Timeout is > 0 and var other ? Math.Max(timeout, other) : 0;

    /// <summary>When the voter's latest notification arrived, or 0 if none has.</summary>
    public long LastReceivedAt(long sid) => _voters.GetValueOrDefault(sid).LastReceivedAt;

    /// <summary>Whether to notify a voter of each role change. True if the voter uses heartbeats or has sent nothing yet.</summary>
    public bool WantsAnnouncements(long sid) => IsEnabled && (TimeoutFor(sid) > 0 || !_voters.ContainsKey(sid));
}
