using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Keeps members whose configuration files list different voters from electing a leader together. It applies only with
/// <see cref="ZabOptions.StoresMembers"/>. The first leader gives the voter list a version, after which only a reconfiguration can change
/// it. Before that, there is no way to tell which of two lists is newer, so members with different lists ignore each other.
/// </summary>
/// <param name="mayBootstrap">See <see cref="ZabStart.MayBootstrap"/>.</param>
internal sealed class MemberListGuard(
    PeerContext context, PeerLog log, Membership membership, HistoryGuard guard, LeaderElection election, bool mayBootstrap,
    Action<string> becomeLooking)
{
    // The voters that, according to their last notification, are LOOKING, have the same voter list, and have no history.
    private readonly HashSet<long> _empty = [];

    /// <summary>
    /// Whether all voters, including this one, have no data. A quorum of empty voters is not enough: the remaining voter may have the only
    /// copy of a write that this member acknowledged before it lost its disk.
    /// </summary>
    public bool IsEnsembleNew =>
        mayBootstrap && log.Epochs.Current == 0 && log.History.Last == Zxid.Zero && IsUnversioned
        && election.Electorate.Voters.All(voter => voter == context.Options.Sid || _empty.Contains(voter));

    private bool IsUnversioned => membership.Committed.Version == 0;

    /// <summary>Whether to process a notification. False if both voter lists are unversioned and they differ.</summary>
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
    /// Handles a server that belongs to another ensemble. If that server is in this member's voter list and has a leader, a new ensemble
    /// was created at the same addresses while this member was down. Only one ensemble may serve, so this member stops trusting its
    /// history.
    /// </summary>
    public void HandleForeign(long sid, bool hasLeader)
    {
        if (!context.Options.StoresMembers || !hasLeader || !guard.IsTrusted || !membership.IsVoter(sid))
            return;

        context.Report(PeerTraceKind.OtherEnsembleServes, sid, "it serves another ensemble");
        guard.IsTrusted = false;
        becomeLooking(Invariant($"server {sid} serves another ensemble"));
    }
}
