using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Protects a member whose settings can name other voters at each start (<see cref="ZabOptions.StoresMembers"/>). The first leader versions
/// the list, and from then on only a reconfiguration changes it. Before that, nothing orders two lists, so their members ignore each other.
/// </summary>
/// <param name="mayBootstrap">See <see cref="ZabStart.MayBootstrap"/>.</param>
internal sealed class MemberListGuard(
    PeerContext context, PeerLog log, Membership membership, HistoryGuard guard, LeaderElection election, bool mayBootstrap,
    Action<string> becomeLooking)
{
    // The servers whose last notification showed an election with this member's list, and no history.
    private readonly HashSet<long> _empty = [];

    /// <summary>
    /// Whether this empty member is part of a new ensemble. A quorum is not enough to prove that: the one voter that is silent may have the
    /// only copy of a write that this member acknowledged before it lost its disk.
    /// </summary>
    public bool IsEnsembleNew =>
        mayBootstrap && log.Epochs.Current == 0 && log.History.Last == Zxid.Zero && IsUnversioned
        && election.Electorate.Voters.All(voter => voter == context.Options.Sid || _empty.Contains(voter));

    private bool IsUnversioned => membership.Committed.Version == 0;

    /// <summary>Whether a notification may be counted and answered as usual.</summary>
    public bool Admits(long sid, in ElectionNotification notification)
    {
        if (!context.Options.StoresMembers || !IsUnversioned)
            return true;

        _empty.Remove(sid);
        if (notification.Configuration is not { } text || LeaderElection.Read(text) is not { Version: 0 } remote)
            return true;

        if (!election.Electorate.HasSameVoters(remote))
        {
            string voters = PeerTrace.NameServers(Quorum.Of(remote).Voters.ToArray());
            string own = PeerTrace.NameServers(membership.CommittedQuorum.Voters.ToArray());
            context.Report(PeerTraceKind.VotersDiffer, sid, $"it lists {voters}, and this member lists {own}");
            return false;
        }

        if (notification.State == PeerState.Looking && !BootstrapGate.ShowsHistory(notification) && membership.IsVoter(sid))
            _empty.Add(sid);
        return true;
    }

    /// <summary>
    /// Handles a server with the data of another ensemble. If that server is one of this member's voters and has a leader, that ensemble
    /// was founded at these addresses while this one was down. Only one ensemble may serve, so this member stops using its history.
    /// </summary>
    public void HandleForeign(long sid, bool hasLeader)
    {
        if (!context.Options.StoresMembers || !hasLeader || !guard.IsTrusted || !membership.IsVoter(sid))
            return;

        context.Report(PeerTraceKind.OtherEnsembleServes, sid, "it serves another ensemble");
        guard.IsTrusted = false;
        becomeLooking($"server {sid} serves another ensemble");
    }
}
