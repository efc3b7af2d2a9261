using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>The latest vote of each voter. Callers add only voters, which bounds its size.</summary>
internal sealed class VoteTable
{
    private readonly SortedList<long, CastVote> _votes = [];

    public IEnumerable<KeyValuePair<long, CastVote>> Votes => _votes;

    public void Put(long sender, in CastVote vote) => _votes[sender] = vote;

    public void Remove(long sender) => _votes.Remove(sender);

    public void Clear() => _votes.Clear();

    public bool IsSupportedBy(long sender, in CastVote tested) => _votes.TryGetValue(sender, out CastVote vote) && vote.Supports(tested);

    /// <summary>Whether a vote has a quorum in the committed configuration and in any proposed one.</summary>
    public bool HasQuorum(in CastVote tested, Electorate electorate) => HasQuorum(tested, electorate.NewTally());

    public bool HasQuorum(in CastVote tested, QuorumTally supporters)
    {
        foreach ((long sender, CastVote vote) in _votes)
        {
            if (vote.Supports(tested))
                supporters.Add(sender);
        }

        return supporters.IsDecided;
    }

    public bool IsLeading(long server) => _votes.TryGetValue(server, out CastVote vote) && vote.State == PeerState.Leading;
}
