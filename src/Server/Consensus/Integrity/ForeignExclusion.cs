using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Keeps a member from leading after it has found another ensemble at its voters' addresses. An emptied member has no identity, so it would
/// elect this member and copy the foreign data. An operator who chooses that data resets the commit record, which ends the exclusion.
/// </summary>
/// <remarks>
/// The member is a candidate while a quorum has its identity. That is the case after a restore that replaced the members one by one, and
/// if the other ensemble was the intruder.
/// </remarks>
internal sealed class ForeignExclusion(PeerContext context, Membership membership, HistoryGuard guard, Action<string> becomeLooking)
{
    // The voters whose last notification showed data of this member's ensemble.
    private readonly HashSet<long> _sameEnsemble = [];

    /// <summary>Whether this member must not be a candidate. Both flags are required, because release 0.2.0 clears only the first.</summary>
    public bool IsActive => guard.Has(HistoryTraits.KeptOut) && guard.Has(HistoryTraits.Foreign) && !HasOwnQuorum;

    private bool HasOwnQuorum => membership.IsQuorum(voter => voter == context.Options.Sid || _sameEnsemble.Contains(voter));

    /// <summary>Records that another ensemble has a leader or a quorum among this member's voters.</summary>
    public void Begin()
    {
        bool wasActive = IsActive;
        guard.Set(HistoryTraits.KeptOut | HistoryTraits.Foreign, isSet: true);
        RestartElectionIfChanged(wasActive);
    }

    public void Observe(long sid, in IdentityView identity)
    {
        bool wasActive = IsActive;
        if (membership.IsVoter(sid) && identity.TreeAt > Zxid.Zero && identity.Id == guard.Identity.Id)
            _sameEnsemble.Add(sid);
        else
            _sameEnsemble.Remove(sid);
        RestartElectionIfChanged(wasActive);
    }

    private void RestartElectionIfChanged(bool wasActive)
    {
        if (IsActive != wasActive && context.Status is { State: PeerState.Looking or PeerState.Leading, IsSuspendedForDisk: false })
            becomeLooking(wasActive ? "a quorum has data of this member's ensemble" : "this member's data is foreign");
    }
}
