using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Protects a member whose settings can name other voters at each start (<see cref="ZabOptions.StoresMembers"/>). The first leader versions
/// the list, and from then on only a reconfiguration changes it. Before that, nothing orders two lists, so their members ignore each other.
/// </summary>
/// <param name="peer">The member.</param>
/// <param name="mayBootstrap">See <see cref="ZabStart.MayBootstrap"/>.</param>
internal sealed class MemberListGuard(ZabPeer peer, bool mayBootstrap)
{
    // The servers whose last notification showed an election with this member's list, and no history.
    private readonly HashSet<long> _empty = [];

    /// <summary>
    /// Whether this empty member is part of a new ensemble. A quorum is not enough to prove that: the one voter that is silent may have the
    /// only copy of a write that this member acknowledged before it lost its disk.
    /// </summary>
    public bool IsEnsembleNew =>
        mayBootstrap && peer.Epochs.Current == 0 && peer.History.Last == Zxid.Zero && IsUnversioned
        && peer.Election.Electorate.Voters.All(voter => voter == peer.Options.Sid || _empty.Contains(voter));

    private bool IsUnversioned => peer.Membership.Committed.Version == 0;

    /// <summary>Whether a notification may be counted and answered as usual.</summary>
    public bool Admits(long sid, in ElectionNotification notification)
    {
        if (!peer.Options.StoresMembers || !IsUnversioned)
            return true;

        _empty.Remove(sid);
        if (notification.Configuration is not { } text || LeaderElection.Read(text) is not { Version: 0 } theirs)
            return true;

        if (!peer.Election.Electorate.HasSameVoters(theirs))
        {
            string voters = ZabPeer.NameServers(Quorum.Of(theirs).Voters.ToArray());
            string own = ZabPeer.NameServers(peer.Membership.CommittedQuorum.Voters.ToArray());
            peer.Guard.Report(PeerTraceKind.VotersDiffer, sid, $"it lists {voters}, and this member lists {own}");
            return false;
        }

        if (notification.State == PeerState.Looking && !Founding.ShowsHistory(notification) && peer.Membership.IsVoter(sid))
            _empty.Add(sid);
        return true;
    }

    /// <summary>
    /// A server has the data of another ensemble. If it is one of this member's voters and has a leader, that ensemble was founded at these
    /// addresses while this one was down. Only one of the two may serve, and the other one already does.
    /// </summary>
    public void HearForeign(long sid, bool hasLeader)
    {
        if (!peer.Options.StoresMembers || !hasLeader || !peer.IsTrusted || !peer.Membership.IsVoter(sid))
            return;

        peer.Guard.Report(PeerTraceKind.OtherEnsembleServes, sid, "it serves another ensemble");
        peer.GiveUpHistory();
        peer.BecomeLooking($"server {sid} serves another ensemble");
    }
}
