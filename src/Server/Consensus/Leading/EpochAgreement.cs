using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

internal enum PromiseVerdict
{
    Counted,

    /// <summary>
    /// The learner may join, but does not count toward the quorum: it had already accepted the epoch, is untrusted, or is not a voter.
    /// </summary>
    NotCounted,

    /// <summary>The learner's history is ahead of the leader's, so the learner may not follow this leader.</summary>
    Ahead,
}

/// <summary>
/// Tracks the two quorums of the discovery phase. The first quorum reports its accepted epochs, whose maximum plus one becomes the new
/// epoch. The second quorum accepts the new epoch, and none of its members may have a history ahead of the leader's.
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

    /// <summary>Records a learner's accepted epoch. Until the new epoch is chosen, even a non-voter's epoch can raise it.</summary>
    /// <returns>Whether this learner has completed the first quorum.</returns>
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
