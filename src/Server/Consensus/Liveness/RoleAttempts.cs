namespace Coordination.Server.Consensus.Liveness;

/// <summary>Tracks this server's attempts to lead or follow, and slows down the next attempt after failures.</summary>
/// <param name="options">The settings. Nothing is tracked if <see cref="ZabOptions.ElectionTimeout"/> is 0.</param>
internal sealed class RoleAttempts(ZabOptions options)
{
    /// <summary>
    /// The longest delay, in milliseconds, between failed attempts to follow a leader and the next election. It is short, because a
    /// failover may need this server's vote.
    /// </summary>
    public const int LongestPause = 1000;

    private const int ShortestPause = 50;

    private const int MaxRejectionDoublings = 4;

    // How many times in a row this member has refused a leader's history.
    private int _rejections;
    private long _leader = -1;
    private long _since;
    private long _failedMilliseconds;

    /// <summary>The earliest time for the next election.</summary>
    public long NextElectionAt { get; set; }

    /// <summary>How often in a row this server has failed to follow the same leader.</summary>
    public int Failures { get; private set; }

    /// <summary>
    /// How many milliseconds an election winner may spend in each stage of discovery and synchronization. The limit grows with the duration
    /// of failed attempts, up to <c>initLimit</c>, so that an ensemble in which every disk is slow still gets a leader.
    /// </summary>
    public long StepLimit => options.ElectionTimeout == 0
        ? options.InitMilliseconds
        : Math.Min(options.InitMilliseconds, Math.Max(options.ElectionTimeout, 2 * _failedMilliseconds));

    /// <summary>Starts an attempt to follow the elected leader, or to lead.</summary>
    public void Begin(long leader, long now)
    {
        if (options.ElectionTimeout == 0)
            return;
        if (leader != _leader)
            Failures = 0;
        (_leader, _since) = (leader, now);
    }

    public void Establish(long now)
    {
        _rejections = 0;
        if (options.ElectionTimeout > 0)
            (_failedMilliseconds, _since) = (0, now);
    }

    /// <summary>
    /// Records that this member refused a leader's history. From the second refusal on, the next election waits 1 to 16 s.
    /// </summary>
    public void RefuseLeader(long now)
    {
        if (_rejections++ > 0)
            NextElectionAt = now + (1000L << Math.Min(_rejections - 2, MaxRejectionDoublings));
    }

    /// <summary>Records the end of the role. Losing the leader right after joining it counts as a failure too.</summary>
    public void End(bool wasEstablished, long now)
    {
        if (options.ElectionTimeout == 0)
            return;

        if (!wasEstablished)
            _failedMilliseconds += now - _since;
        bool hasFailedToFollow = _leader != options.Sid && (!wasEstablished || now - _since < LongestPause);
        Failures = hasFailedToFollow ? Failures + 1 : 0;
        if (Failures >= 2)
            NextElectionAt = Math.Max(NextElectionAt, now + Math.Min(ShortestPause << Math.Min(Failures - 2, 8), LongestPause));
    }
}
