using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Election;

/// <summary>
/// Decides when members without data may elect a leader without data, which creates a new ensemble. A member that has data normally wins
/// the election, but not if it is damaged, is an observer, is still leading, or responds late.
/// </summary>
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
        // A candidate's epoch does not prove that it has data, because its first election may have failed. Other senders report only an
        // epoch.
        bool isCandidacy = notification.State == PeerState.Looking && notification.Zxid != Vote.Untrusted;
        return notification.Zxid > Zxid.Zero || (!isCandidacy && notification.PeerEpoch > 0)
            || IdentityView.Parse(notification.Extension).TreeAt > Zxid.Zero;
    }

    /// <summary>Starts the wait for voters that have not responded. Only the first call counts, so new rounds cannot prolong it.</summary>
    public void Begin(long now) => _silenceEndsAt ??= now + timeout;

    /// <summary>Records whether a configured member has history, and returns true if that is new information.</summary>
    public bool Observe(long sender, in ElectionNotification notification)
    {
        bool hasHistory = ShowsHistory(notification);
        bool isNew = !_hasHistory.TryGetValue(sender, out bool known) || known != hasHistory;
        _hasHistory[sender] = hasHistory;
        return isNew;
    }

    /// <summary>If the vote is for a candidate without data, returns a member that has history and so blocks it; otherwise null.</summary>
    public long? FindObstacle(in Vote vote) =>
        IsEmpty(vote) && _hasHistory.IndexOfValue(true) is >= 0 and var index ? _hasHistory.GetKeyAtIndex(index) : null;

    /// <summary>
    /// The earliest time at which a vote can win. A candidate without data must wait for the reachable voters that have not yet shown
    /// whether they have history.
    /// </summary>
    public long EarliestEnd(Vote vote, IEnumerable<long> reachable) =>
        IsEmpty(vote) && reachable.Any(voter => voter != vote.Leader && !_hasHistory.ContainsKey(voter)) ? _silenceEndsAt ?? 0 : 0;
}
