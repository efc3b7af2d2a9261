namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// Keeps one value per voter, such as its last acknowledged zxid, and finds the highest value that a quorum has reached. During a
/// reconfiguration, that takes a quorum of both the committed and the proposed configuration.
/// </summary>
internal sealed class JointMatchIndex
{
    private readonly SortedDictionary<long, long> _matches = [];
    private MatchIndex _committed;
    private MatchIndex? _proposed;

    public JointMatchIndex(Membership membership)
    {
        _committed = new MatchIndex(membership.CommittedQuorum);
        _proposed = membership.ProposedQuorum is { } proposed ? new MatchIndex(proposed) : null;
    }

    /// <summary>The highest value that a quorum of each configuration has reached.</summary>
    public long Reached => _proposed is null ? _committed.Reached : Math.Min(_committed.Reached, _proposed.Reached);

    public long ReachedByCommitted => _committed.Reached;

    /// <summary>Whether a quorum has reached a value. It counts the voters directly, to cross-check <see cref="Reached"/>.</summary>
    public bool HasReached(Quorum quorum, long mark)
    {
        QuorumTally tally = new(quorum);
        foreach (long voter in quorum.Voters)
        {
            if (_matches.TryGetValue(voter, out long reached) && reached >= mark)
                tally.Add(voter);
        }

        return tally.IsDecided;
    }

    /// <summary>Sets a server's value in each configuration in which it votes. <see cref="long.MinValue"/> removes the value.</summary>
    public void Set(long sid, long mark)
    {
        // Remove the entry instead of storing MinValue: a learner can claim any id, so the dictionary could grow without limit.
        if (mark == long.MinValue)
            _matches.Remove(sid);
        else
            _matches[sid] = mark;
        _committed.Set(sid, mark);
        _proposed?.Set(sid, mark);
    }

    /// <summary>Applies a change of the configurations, and keeps every server's value.</summary>
    public void Reconfigure(Membership membership)
    {
        _committed = new MatchIndex(membership.CommittedQuorum);
        _proposed = membership.ProposedQuorum is { } proposed ? new MatchIndex(proposed) : null;
        foreach ((long sid, long mark) in _matches)
        {
            _committed.Set(sid, mark);
            _proposed?.Set(sid, mark);
        }
    }
}
