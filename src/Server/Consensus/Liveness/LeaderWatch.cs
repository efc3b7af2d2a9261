using Coordination.Protocol;

namespace Coordination.Server.Consensus.Liveness;

/// <summary>
/// Lets a learner detect that the leader's heartbeats have stopped. After half the timeout has passed in silence, several more checks, one
/// heartbeat interval apart, must also find no heartbeat. A long pause of this process uses up only one check, so the learner reads any
/// queued heartbeats before it gives up on the leader.
/// </summary>
internal sealed class LeaderWatch(long leader, int timeout)
{
    private const int Checks = Heartbeats.PerTimeout / 2;

    private int _checksLeft;
    private long? _answeredAt;

    public int Timeout => timeout;

    /// <summary>Whether the leader has been silent for half the timeout.</summary>
    public bool IsOverdue { get; private set; }

    /// <summary>When <see cref="HasExpired"/> is to be called next.</summary>
    public long NextTickAt { get; private set; } = long.MaxValue;

    /// <summary>Restarts the timeout, because the leader has shown that it is alive.</summary>
    public void Restart(long now)
    {
        IsOverdue = false;
        if (timeout > 0)
            (NextTickAt, _checksLeft) = (now + timeout - (Checks * Heartbeats.IntervalOf(timeout)), Checks);
    }

    public void NoteResponse(long now) => _answeredAt = now;

    /// <summary>
    /// Returns true, and restarts the wait, if this server has answered no ping for two heartbeat intervals. The caller must then send the
    /// leader an election notification, to show that this server is alive.
    /// </summary>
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

        IsOverdue = true;
        NextTickAt = now + Heartbeats.IntervalOf(timeout);
        return _checksLeft-- == 0;
    }
}
