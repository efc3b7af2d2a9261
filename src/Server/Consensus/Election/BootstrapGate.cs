using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Election;

/// <summary>
/// Decides when members without data may elect a leader without data, which creates a new, empty ensemble. They must not do so while
/// another member has data. The normal vote comparison does not ensure that, because the member with data may be damaged, be an observer,
/// still be leading, or respond late.
/// </summary>
internal sealed class BootstrapGate(int timeout)
{
    // For each configured member, whether its last notification showed that it has data. The entry is kept while the member is down, so
    // that an operator can restart a damaged member to repair it without the others creating a new ensemble meanwhile.
    private readonly SortedList<long, bool> _hasHistory = [];
    private long? _silenceEndsAt;

    /// <summary>Whether a vote is for a candidate that has never been part of an ensemble and has no data.</summary>
    public static bool IsEmpty(in Vote vote) => vote.Zxid == Zxid.Zero && vote.PeerEpoch == 0;

    /// <summary>Whether a notification shows that its sender, or the sender's candidate, has history.</summary>
    public static bool ShowsHistory(in ElectionNotification notification)
    {
        // A nonzero epoch in a LOOKING vote does not prove that the candidate has data: its first election may have failed. For any other
        // notification, or one with an untrusted zxid, the epoch may be the only sign of data, so it counts.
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
