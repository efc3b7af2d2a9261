using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>The result of counting an ACKEPOCH.</summary>
internal enum PromiseVerdict
{
    Counted,

    /// <summary>
    /// The learner may join but does not count: it had accepted the epoch before, has no trusted history, or is no voter.
    /// </summary>
    NotCounted,

    /// <summary>The learner's history is ahead of the leader's, so it must neither follow nor count.</summary>
    Ahead,
}

/// <summary>
/// The two quorums of discovery. The first reports its accepted epochs, and the new epoch is one above their maximum. The second accepts
/// that epoch, with no history ahead of the leader's.
/// </summary>
internal sealed class EpochAgreement
{
    private readonly int _current;
    private readonly Zxid _last;
    private QuorumTally _responders;
    private QuorumTally _promised;
    private int _highest;

    /// <summary>Starts with the prospective leader counted in both quorums. Its history must be durable up to <c>last</c>.</summary>
    public EpochAgreement(Membership membership, long sid, Epochs epochs, Zxid last)
    {
        _responders = membership.NewTally();
        _promised = membership.NewTally();
        _current = epochs.Current;
        _last = last;
        Observe(sid, epochs.Accepted);
        _promised.Add(sid);
    }

    /// <summary>The new epoch, or 0 until a quorum has reported.</summary>
    public int Epoch { get; private set; }

    /// <summary>Whether a quorum has accepted the epoch.</summary>
    public bool IsPromised => Epoch > 0 && _promised.IsDecided;

    /// <summary>Counts a learner's accepted epoch. Until the epoch is chosen, a non-voter can raise it too.</summary>
    /// <returns>Whether this report has completed the quorum.</returns>
    public bool Observe(long sid, int accepted)
    {
        if (Epoch > 0)
            return false;

        _highest = Math.Max(_highest, accepted);
        _responders.Add(sid);
        if (!_responders.IsDecided)
            return false;

        Epoch = checked(_highest + 1);
        return true;
    }

    /// <summary>Counts an ACKEPOCH.</summary>
    public PromiseVerdict Promise(long sid, EpochPromise promise, Zxid last)
    {
        if (promise == EpochPromise.MadeBefore)
            return PromiseVerdict.NotCounted;
        if (promise.CurrentEpoch > _current || (promise.CurrentEpoch == _current && last > _last))
            return PromiseVerdict.Ahead;
        if (last.Value == -1)
            return PromiseVerdict.NotCounted;
        return _promised.Add(sid) ? PromiseVerdict.Counted : PromiseVerdict.NotCounted;
    }
}
