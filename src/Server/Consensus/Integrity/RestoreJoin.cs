using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Restricts voting after a restore from backup. One member is restored, and its data is copied to the others. This class runs on those
/// others. A copy may have replaced a disk with acknowledged writes, so such a member starts without a vote and cannot be a candidate until
/// it has synchronized with a leader.
/// </summary>
/// <remarks>
/// The restored member is therefore the first leader, and the first to move past the restore's epoch. While it is still a candidate in that
/// epoch, no write has been acknowledged since the restore, so the copy is complete and this member may vote.
/// </remarks>
/// <param name="epoch">The epoch of the restore, or null if this member's data is not such a copy.</param>
internal sealed class RestoreJoin(
    PeerContext context, PeerLog log, Membership membership, HistoryGuard guard, int? epoch, Action<string> becomeLooking)
{
    /// <summary>Whether the member has not synchronized with a leader since it received the copy.</summary>
    public bool IsPending => log.Epochs.Current == epoch;

    /// <summary>
    /// Whether the member cannot vote in the election yet, because it has not seen the restored member's vote for itself.
    /// </summary>
    public bool IsWaiting =>
        IsPending && guard is { IsTrusted: false, IsSuspect: false } && !membership.IsObserver(context.Options)
        && context.Status is { State: PeerState.Looking, IsSuspendedForDisk: false };

    /// <summary>Lets this member vote once it sees that the restored member is still a candidate in the restore's epoch.</summary>
    public void Observe(long sid, in ElectionNotification notification)
    {
        if (IsWaiting && notification.State == PeerState.Looking && notification.Leader == sid && notification.PeerEpoch == epoch
            && notification.Zxid == log.History.Last && membership.IsVoter(sid))
        {
            guard.IsTrusted = true;
            becomeLooking(Invariant($"server {sid} was restored first and has not led yet"));
        }
    }
}
