namespace Coordination.Server.Consensus;

/// <summary>
/// Counts the voters that agree to one decision. During a reconfiguration, the decision needs a quorum of both the committed and the
/// proposed configuration. This is a mutable struct: adding a voter to a copy does not change the original.
/// </summary>
internal struct QuorumTally(Quorum committed, Quorum? proposed = null)
{
    private VoterSet _committed;
    private VoterSet _proposed;

    /// <summary>Whether the counted voters form every required quorum.</summary>
    public readonly bool IsDecided => committed.IsHeldBy(_committed) && (proposed is null || proposed.IsHeldBy(_proposed));

    /// <summary>Counts a server.</summary>
    /// <returns>Whether it is a voter that had not been counted.</returns>
    public bool Add(long id)
    {
        bool isNew = IsVoter(id) && !Contains(id);
        _committed = _committed.Union(committed.Only(id));
        if (proposed is not null)
            _proposed = _proposed.Union(proposed.Only(id));
        return isNew;
    }

    public readonly bool Contains(long id) =>
        IsVoter(id) && _committed.Contains(committed.Only(id)) && (proposed is null || _proposed.Contains(proposed.Only(id)));

    public readonly bool IsVoter(long id) => committed.IsVoter(id) || proposed is not null && proposed.IsVoter(id);
}
