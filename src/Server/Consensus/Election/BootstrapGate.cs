using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Election;

/// <summary>
/// Decides when members without data may elect one of their own, which founds a new ensemble. A member with history normally wins the
/// election, but not if it is damaged, is an observer, still leads, or answers late.
/// </summary>
/// <param name="timeout">See <see cref="ElectionOptions.Timeout"/>.</param>
internal sealed class BootstrapGate(int timeout)
{
    // Whether each listed member showed history in its last notification. It is kept while the member is down, because an operator must
    // restart a member to repair it.
    private readonly SortedList<long, bool> _hasHistory = [];
    private long? _silenceEndsAt;

    /// <summary>Whether a vote is for a candidate that has never been part of an ensemble and has no data.</summary>
    public static bool IsEmpty(in Vote vote) => vote.Zxid == Zxid.Zero && vote.PeerEpoch == 0;

    /// <summary>Whether a notification shows that its sender, or the sender's candidate, has history.</summary>
    public static bool ShowsHistory(in ElectionNotification notification)
    {
        // An epoch alone proves nothing about a candidate: its first election may have failed. Other senders do not report their log.
        bool isCandidacy = notification.State == PeerState.Looking && notification.Zxid != Vote.Untrusted;
        return notification.Zxid > Zxid.Zero || (!isCandidacy && notification.PeerEpoch > 0)
            || IdentityView.Parse(notification.Extension).TreeAt > Zxid.Zero;
    }

    /// <summary>Starts an election. Only the first election waits for silent voters, so that new rounds cannot prolong the wait.</summary>
    public void Begin(long now) => _silenceEndsAt ??= now + timeout;

    /// <summary>Records a listed member's notification.</summary>
    /// <returns>Whether the member's recorded state has changed.</returns>
    public bool Observe(long sender, in ElectionNotification notification)
    {
        bool hasHistory = ShowsHistory(notification);
        bool isNew = !_hasHistory.TryGetValue(sender, out bool known) || known != hasHistory;
        _hasHistory[sender] = hasHistory;
        return isNew;
    }

    /// <summary>The member whose history keeps a vote from winning, or null.</summary>
    public long? FindObstacle(in Vote vote) =>
        IsEmpty(vote) && _hasHistory.IndexOfValue(true) is >= 0 and var index ? _hasHistory.GetKeyAtIndex(index) : null;

    /// <summary>
    /// The earliest time at which a vote can win, given the other voters that may be reachable. The vote itself shows its candidate's
    /// state.
    /// </summary>
    public long EarliestEnd(Vote vote, IEnumerable<long> reachable) =>
        IsEmpty(vote) && reachable.Any(voter => voter != vote.Leader && !_hasHistory.ContainsKey(voter)) ? _silenceEndsAt ?? 0 : 0;
}
