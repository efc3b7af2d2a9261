using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>The voters of the committed configuration and of a proposed one. Instances are immutable.</summary>
internal sealed class Electorate
{
    private readonly Quorum _committed;
    private readonly Quorum? _proposed;
    private readonly Zxid _proposedBy;

    /// <summary><c>lastSeen</c> is used as the proposed configuration only if it is newer than <c>committed</c>.</summary>
    public Electorate(QuorumConfiguration committed, QuorumConfiguration? lastSeen = null)
    {
        Committed = committed;
        Text = committed.ToString();
        _committed = Quorum.Of(committed);
        _proposed = lastSeen is not null && lastSeen.Version > committed.Version ? Quorum.Of(lastSeen) : null;
        _proposedBy = new Zxid(lastSeen?.Version ?? 0);
        SortedSet<long> voters = [.. _committed.Voters];
        if (_proposed is not null)
            voters.UnionWith(_proposed.Voters.ToArray());
        Voters = [.. voters];
    }

    public QuorumConfiguration Committed { get; }

    /// <summary>The committed configuration in the text format of election notifications.</summary>
    public string Text { get; }

    /// <summary>The voters of the committed configuration and of any proposed one, in ascending order.</summary>
    public IReadOnlyList<long> Voters { get; }

    /// <summary>Whether a reconfiguration is in flight.</summary>
    public bool IsChanging => _proposed is not null;

    /// <summary>Creates an empty vote count that needs a quorum of both the committed configuration and any proposed one.</summary>
    public QuorumTally NewTally() => new(_committed, _proposed);

    /// <summary>
    /// Creates an empty vote count that needs a quorum of the committed configuration only. That is enough for joining an existing leader:
    /// the leader checks its own quorums before it commits anything, and it may have discarded the proposed configuration.
    /// </summary>
    public QuorumTally NewCommittedTally() => new(_committed);

    /// <summary>Whether a server votes in the committed configuration or the proposed one.</summary>
    public bool IsVoter(long server) => _committed.IsVoter(server) || (_proposed is not null && _proposed.IsVoter(server));

    /// <summary>Whether another configuration has the same voter ids as the committed one. Addresses are not compared.</summary>
    public bool HasSameVoters(QuorumConfiguration other) => Quorum.Of(other).Voters.SequenceEqual(_committed.Voters);

    /// <summary>Whether a server is a voter in the proposed configuration, and its log already contains that reconfiguration.</summary>
    public bool IsNext(long server, Zxid last) => _proposed is not null && _proposed.IsVoter(server) && _proposedBy <= last;

    /// <summary>Whether a server is eligible to be the leader. A voter of weight 0 is not.</summary>
    public bool MayLead(long server) => (_committed.IsVoter(server) || _proposed is null ? _committed : _proposed).WeightOf(server) != 0;
}
