using System.Collections.Immutable;

namespace Coordination.Recipes;

/// <summary>Decides which partitions one member runs. It runs only what it lists.</summary>
/// <param name="self">The ID of the member.</param>
internal sealed class PartitionOwnership(string self)
{
    private string[] _owned = [];
    private Ranking? _ranking;

    /// <summary>Returns the names of the member's partitions.</summary>
    public HashSet<string> Update(PartitionGroupView view, PartitionSet set)
    {
        _owned = [.. Assigned(view, set).Where(set.Contains)];
        return _owned.Select(set.NameOf).ToHashSet(StringComparer.Ordinal);
    }

    private IEnumerable<string> Assigned(PartitionGroupView view, PartitionSet set) => view.State switch
    {
        AssignmentState.Stored => view.Assignment!.PartitionsOf(self),
        AssignmentState.Hashed => Hashed(view, set),

        // After a leave, every member computes the same next assignment.
        AssignmentState.Remembered when view.HasOnlyLeaves => PartitionAssignor.Next(view.Assignment!, view.Members, set).PartitionsOf(self),

        // The work continues until the next assignment is stored.
        _ => _owned,
    };

    private IEnumerable<string> Hashed(PartitionGroupView view, PartitionSet set)
    {
        if (!view.Members.ContainsKey(self))
            return [];

        if (_ranking is null || _ranking.Partitions != set.Keys)
            _ranking = new(self, set.Keys);
        return _ranking.WonAmong(view.Members);
    }

    /// <summary>
    /// Counts the members that outrank one member for each partition, so a join or a leave costs one hash per partition, whatever the size
    /// of the group.
    /// </summary>
    private sealed class Ranking(string self, string[] partitions)
    {
        private readonly ulong[] _ownWeights = [.. partitions.Select(partition => RendezvousHash.Weight(self, partition))];
        private readonly int[] _outrankedBy = new int[partitions.Length];
        private ImmutableDictionary<string, string> _counted = ImmutableDictionary<string, string>.Empty;

        public string[] Partitions => partitions;

        public IEnumerable<string> WonAmong(ImmutableDictionary<string, string> members)
        {
            Count(members, except: _counted, step: 1);
            Count(_counted, except: members, step: -1);
            _counted = members;
            return partitions.Where((_, i) => _outrankedBy[i] == 0);
        }

        private void Count(ImmutableDictionary<string, string> members, ImmutableDictionary<string, string> except, int step)
        {
            foreach (string id in members.Keys.Where(id => !except.ContainsKey(id)))
            {
                for (int i = 0; i < partitions.Length; i++)
                {
                    if (RendezvousHash.Outranks((RendezvousHash.Weight(id, partitions[i]), id), (_ownWeights[i], self)))
                        _outrankedBy[i] += step;
                }
            }
        }
    }
}
