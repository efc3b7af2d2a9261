using System.Collections.Immutable;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The members of a partitioner and their stored assignment.</summary>
/// <param name="Members">The digest of each member's set, by member ID.</param>
/// <param name="Assignment">Null if the znode has other data, which must not be overwritten.</param>
/// <param name="Version">The version of the assignment's znode.</param>
internal sealed record PartitionGroupView(ImmutableDictionary<string, string> Members, PartitionAssignment? Assignment, int Version)
{
    public const string GroupName = "members";

    /// <summary>Whether the whole group ignores the stored assignment, and uses the rendezvous hash.</summary>
    public bool UsesHashing => Assignment is null || Members.Values.Any(PartitionMember.IsHashing);

    /// <summary>Whether members are known to list different partitions.</summary>
    public bool HasUnequalSets => Members.Values
        .Where(static digest => digest != PartitionMember.Unknown).DistinctBy(PartitionMember.AsHashing, StringComparer.Ordinal).Skip(1).Any();

    public static IObservable<PartitionGroupView> Observe(Group group) => group.Observe(() => new Builder(group.Path));

    public static bool IsAssignment(Znode znode) => znode.Path.Name == GroupName && PartitionAssignment.Read(znode.Data) is not null;

    /// <summary>Returns the assignment that should replace the stored one, or null if nothing needs to be written.</summary>
    public PartitionAssignment? Correction(PartitionSet own)
    {
        if (Assignment is null)
            return null;

        PartitionAssignment next = UsesHashing ? PartitionAssignment.None : PartitionAssignor.Next(Assignment, Members, own);
        return next.IsSameAs(Assignment) ? null : next;
    }

    private sealed class Builder(ZnodePath path) : SnapshotBuilder<PartitionGroupView>
    {
        private PartitionGroupView _view = new(ImmutableDictionary<string, string>.Empty, PartitionAssignment.None, Version: 0);

        protected override bool Apply(TreeChange change)
        {
            if (change.Path == path)
                _view = _view with { Assignment = PartitionAssignment.Read(change.After?.Data ?? default), Version = change.After?.Stat.Version ?? 0 };
            else if (change.After is { } znode && Group.IsMember(znode))
                _view = _view with { Members = _view.Members.SetItem(change.Path.Name, PartitionMember.DigestIn(znode.Data.Span)) };
            else
                _view = _view with { Members = _view.Members.Remove(change.Path.Name) };
            return true;
        }

        // Keep the current assignment while disconnected. Even if it is stale, each partition's lock prevents two concurrent owners.
        protected override PartitionGroupView? Build(Freshness freshness) => freshness == Freshness.Suspended ? null : _view;
    }
}
