using Coordination.Protocol;

namespace Coordination.Server.Consensus.Liveness;

/// <summary>
/// Lets a learner detect that the leader's heartbeats have stopped. The second half of the timeout is counted in separate checks instead of
/// time, so a pause of this server uses up only one check, and the server reads its sockets before the next.
/// </summary>
/// <param name="timeout">The heartbeat timeout in milliseconds, or 0 if the leader sends no heartbeats.</param>
internal sealed class LeaderWatch(long leader, int timeout)
{
    private const int Checks = Heartbeats.PerTimeout / 2;

    private int _checksLeft;
    private long? _answeredAt;

    /// <summary>The heartbeat timeout, in milliseconds.</summary>
    public int Timeout => timeout;

    /// <summary>When <see cref="HasExpired"/> is to be called next.</summary>
    public long NextTickAt { get; private set; } = long.MaxValue;

    /// <summary>Restarts the timeout, because the leader has shown that it is alive.</summary>
    public void Restart(long now)
    {
        if (timeout > 0)
            (NextTickAt, _checksLeft) = (now + timeout - (Checks * Heartbeats.IntervalOf(timeout)), Checks);
    }

    /// <summary>Records that this server has answered a ping.</summary>
    public void NoteResponse(long now) => _answeredAt = now;

    /// <summary>Whether no ping reply was sent for two heartbeat intervals. If so, the caller must send a notification.</summary>
    public bool TakeOverdueResponse(long now)
    {
        _answeredAt ??= now;
        if (timeout == 0 || now - _answeredAt < 2 * Heartbeats.IntervalOf(timeout))
            return false;

        NoteResponse(now);
        return true;
    }

    /// <summary>Handles a notification from the leader.</summary>
    /// <param name="round">The round in which the leader was elected.</param>
    /// <returns>False if the leader has voted for another server or has started another election.</returns>
    public bool Observe(in ElectionNotification notification, long round, long now)
    {
        if (notification.State == PeerState.Looking && (notification.Leader != leader || notification.Round > round))
            return false;
        if (notification.Leader == leader)
            Restart(now);
        return true;
    }

    /// <summary>Runs a check if one is due, and returns whether the leader has been silent for the whole timeout.</summary>
    public bool HasExpired(long now)
    {
        if (now < NextTickAt)
            return false;

        NextTickAt = now + Heartbeats.IntervalOf(timeout);
        return _checksLeft-- == 0;
    }
}
