using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Tracks which partitions belong to one member. It counts the members that outrank that member for each partition, so a join or a leave
/// costs one hash per partition, whatever the size of the group. The member has no partitions while it is not in the group.
/// </summary>
/// <param name="members">The path of the group.</param>
/// <param name="self">The ID of the member.</param>
internal sealed class PartitionOwnership(ZnodePath members, string self, string[] partitions) : SnapshotBuilder<ImmutableHashSet<string>>
{
    private readonly ulong[] _ownWeights = [.. partitions.Select(partition => RendezvousHash.Weight(self, partition))];
    private readonly int[] _outrankedBy = new int[partitions.Length];
    private readonly HashSet<string> _ids = new(StringComparer.Ordinal);
    private readonly ImmutableHashSet<string>.Builder _won = partitions.ToImmutableHashSet(StringComparer.Ordinal).ToBuilder();

    protected override bool Apply(TreeChange change)
    {
        if (change.Path == members)
            return false;

        Count(change.Path.Name, isMember: change.After is { } znode && Group.IsMember(znode));
        return true;
    }

    // Keep the current assignment while disconnected. Even if it is stale, each partition's lock prevents two concurrent owners.
    protected override ImmutableHashSet<string>? Build(Freshness freshness) =>
        freshness == Freshness.Suspended ? null : _ids.Contains(self) ? _won.ToImmutable() : [];

    private void Count(string id, bool isMember)
    {
        if (!(isMember ? _ids.Add(id) : _ids.Remove(id)))
            return;

        for (int i = 0; i < partitions.Length; i++)
        {
            if (!RendezvousHash.Outranks((RendezvousHash.Weight(id, partitions[i]), id), (_ownWeights[i], self)))
                continue;

            _outrankedBy[i] += isMember ? 1 : -1;
            if (_outrankedBy[i] == 0)
                _won.Add(partitions[i]);
            else
                _won.Remove(partitions[i]);
        }
    }
}
