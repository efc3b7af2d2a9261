using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Limits a member whose data was copied from the restore of another member. The copy may replace a disk that had acknowledged writes, and
/// nothing on it shows that. So the member starts without a vote, and is no candidate until it has synchronized with a leader. The first
/// leader is therefore the restored member, which leaves the restore's epoch before any other does. While that member is a candidate in this
/// epoch, nothing has been acknowledged, and the copy is complete.
/// </summary>
/// <param name="epoch">The epoch of the restore, or null if the member was not joined.</param>
internal sealed class RestoreJoin(
    PeerContext context, PeerLog log, Membership membership, HistoryGuard guard, int? epoch, Action<string> becomeLooking)
{
    /// <summary>Whether the member has not synchronized with a leader since it was joined.</summary>
    public bool IsPending => log.Epochs.Current == epoch;

    /// <summary>
    /// Whether the member is in an election without a vote, because it has received no candidacy from the restored member.
    /// </summary>
    public bool IsWaiting =>
        IsPending && guard is { IsTrusted: false, IsSuspect: false } && !membership.IsObserver(context.Options)
        && context.Status is { State: PeerState.Looking, IsSuspendedForDisk: false };

    /// <summary>Gives the member its vote if a notification is the restored member's candidacy for the first election.</summary>
    public void Observe(long sid, in ElectionNotification notification)
    {
        if (IsWaiting && notification.State == PeerState.Looking && notification.Leader == sid && notification.PeerEpoch == epoch
            && notification.Zxid == log.History.Last && membership.IsVoter(sid))
        {
            guard.IsTrusted = true;
            becomeLooking($"server {sid} was restored first and has not led yet");
        }
    }
}
