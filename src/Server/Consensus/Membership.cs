using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus;

/// <summary>
/// The configurations in force: the committed one and, during a reconfiguration, the proposed one. Every decision needs a quorum of each.
/// </summary>
internal sealed class Membership(QuorumConfiguration committed)
{
    public QuorumConfiguration Committed { get; private set; } = committed;

    public Quorum CommittedQuorum { get; private set; } = Quorum.Of(committed);

    /// <summary>A newer configuration that is not known to be committed.</summary>
    public QuorumConfiguration? Proposed { get; private set; }

    public Quorum? ProposedQuorum { get; private set; }

    public QuorumConfiguration LastSeen => Proposed ?? Committed;

    /// <summary>Creates an empty vote count that needs a quorum of the committed configuration, and of any proposed one.</summary>
    public QuorumTally NewTally() => new(CommittedQuorum, ProposedQuorum);

    /// <summary>Whether a server votes in the committed or the proposed configuration.</summary>
    public bool IsVoter(long sid) => CommittedQuorum.IsVoter(sid) || (ProposedQuorum is not null && ProposedQuorum.IsVoter(sid));

    /// <summary>Whether the local server is an observer, by its own setting or by the committed member list.</summary>
    public bool IsObserver(ZabOptions options) => options.IsObserver || Committed.Find(options.Sid) is { IsParticipant: false };

    /// <summary>Whether the voters that meet a condition form a quorum of the committed configuration, and of any proposed one.</summary>
    public bool IsQuorum(Predicate<long> condition)
    {
        QuorumTally tally = NewTally();
        foreach (Quorum? quorum in (ReadOnlySpan<Quorum?>)[CommittedQuorum, ProposedQuorum])
        {
            foreach (long voter in quorum is null ? [] : quorum.Voters)
            {
                if (condition(voter))
                    tally.Add(voter);
            }
        }

        return tally.IsDecided;
    }

    public Electorate ToElectorate() => new(Committed, Proposed);

    /// <summary>Records a proposed configuration.</summary>
    /// <returns>False if it is not newer than <see cref="LastSeen"/>, and was ignored.</returns>
    /// <exception cref="QuorumConfigurationException">It has too many voters. Nothing has changed.</exception>
    public bool Propose(QuorumConfiguration configuration)
    {
        if (configuration.Version <= LastSeen.Version)
            return false;

        ProposedQuorum = Quorum.Of(configuration);
        Proposed = configuration;
        return true;
    }

    /// <summary>Records a committed configuration.</summary>
    /// <returns>Whether it is newer than <see cref="Committed"/>.</returns>
    /// <exception cref="QuorumConfigurationException">It has too many voters. Nothing has changed.</exception>
    public bool Activate(QuorumConfiguration configuration)
    {
        Quorum? quorum = configuration.Version > Committed.Version ? Quorum.Of(configuration) : null;
        if (Proposed is not null && Proposed.Version <= configuration.Version)
        {
            Proposed = null;
            ProposedQuorum = null;
        }

        if (quorum is null)
            return false;

        Committed = configuration;
        CommittedQuorum = quorum;
        return true;
    }

    /// <summary>Discards the proposed configuration, which can no longer be committed.</summary>
    public void Withdraw()
    {
        Proposed = null;
        ProposedQuorum = null;
    }
}
