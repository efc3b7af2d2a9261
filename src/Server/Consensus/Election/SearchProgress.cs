namespace Coordination.Server.Consensus.Election;

/// <summary>
/// Decides when this server withdraws its candidacy so that another member can win. It withdraws after it has won an election but failed to
/// get or keep a quorum of followers, and while it cannot reach a quorum. A withdrawn server still votes, but only for a candidate whose history
/// is at least as new as its own.
/// </summary>
/// <param name="timeout">See <see cref="ElectionOptions.Timeout"/>.</param>
internal sealed class SearchProgress(long myId, int timeout)
{
    private const long Never = long.MaxValue;

    // The voters that have sent a notification in the current round.
    private readonly SortedSet<long> _responders = [];
    private long _isolatedAt = Never;
    private long _overdueAt = Never;
    private bool _isOverdue;
    private bool _hasFailedToLead;

    /// <summary>Whether this server has not heard from a quorum for the whole timeout.</summary>
    public bool IsIsolated { get; private set; }

    public bool MayBeCandidate => !_hasFailedToLead && !IsIsolated;

    /// <summary>Whether the election has timed out, or this server cannot reach a quorum.</summary>
    public bool IsStuck => _isOverdue || IsIsolated;

    public long NextTickAt => Math.Min(_isolatedAt, _overdueAt);

    public void Begin(long now) => (_isOverdue, _isolatedAt, _overdueAt) = (false, Never, timeout > 0 ? now + timeout : Never);

    /// <summary>Starts a round and forgets the responders, because every reachable voter sends a new notification in each round.</summary>
    public void EnterRound(long now, Electorate electorate)
    {
        _responders.Clear();

        // A new configuration can make this server the only voter. No notification would then end its isolation.
        IsIsolated &= !HasQuorumContact(electorate);
        if (timeout > 0 && !IsIsolated && _isolatedAt == Never)
            _isolatedAt = now + timeout;
    }

    public void Observe(long voter, Electorate electorate)
    {
        if (timeout > 0 && _responders.Add(voter) && HasQuorumContact(electorate))
            (IsIsolated, _isolatedAt) = (false, Never);
    }

    /// <summary>Records that this server won an election but did not get or keep a quorum of followers.</summary>
    public void FailToLead() => _hasFailedToLead = timeout > 0;

    /// <summary>Records that this server has joined an established ensemble.</summary>
    public void Succeed() => (_hasFailedToLead, IsIsolated) = (false, false);

    public void Tick(long now, Electorate electorate)
    {
        // Become a candidate again, because no other member has won in time. This server alone may have the newest transactions.
        if (now >= _overdueAt)
            (_isOverdue, _hasFailedToLead, _overdueAt) = (true, false, Never);
        if (now >= _isolatedAt)
            (IsIsolated, _isolatedAt) = (!HasQuorumContact(electorate), Never);
    }

    /// <summary>The other voters that have sent no notification in the current round.</summary>
    public long[] Missing(Electorate electorate) => [.. electorate.Voters.Where(voter => voter != myId && !_responders.Contains(voter))];

    private bool HasQuorumContact(Electorate electorate)
    {
        QuorumTally tally = electorate.NewTally();
        tally.Add(myId);
        foreach (long voter in _responders)
            tally.Add(voter);
        return tally.IsDecided;
    }
}
