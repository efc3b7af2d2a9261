using System.Collections.Immutable;
using System.Reactive.Linq;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The members of a partitioner and their stored assignment.</summary>
/// <param name="Members">The digest of each member's set, by member ID.</param>
/// <param name="Assignment">Null if the znode may not be read, or has other data, which must not be overwritten.</param>
/// <param name="Version">The version of the assignment's znode.</param>
/// <param name="Created">The czxid of that znode, or 0 if it does not exist.</param>
internal sealed record PartitionGroupView(ImmutableDictionary<string, string> Members, PartitionAssignment? Assignment, int Version, long Created = 0)
{
    public const string GroupName = "members";

    /// <summary>Whether the whole group ignores the stored assignment, and uses the rendezvous hash.</summary>
    public bool UsesHashing => Members.Values.Any(PartitionMember.IsHashing);

    /// <summary>Whether members are known to list different partitions.</summary>
    public bool HasUnequalSets => Members.Values
        .Where(static digest => digest != PartitionMember.Unknown).DistinctBy(PartitionMember.AsHashing, StringComparer.Ordinal).Skip(1).Any();

    /// <summary>Watches the members and the assignment until the client is disposed, and then fails.</summary>
    public static IObservable<PartitionGroupView> Observe(RecipeContext context, Group group, Action<Exception> interrupted)
    {
        ZnodePath path = PartitionAssignment.PathOf(group.Path.Parent);
        return context.KeepWatching(group.Path, group.Observe(() => new Builder(group.Path)), interrupted)
            .Concat(Observable.Throw<ImmutableDictionary<string, string>>(new ObjectDisposedException(nameof(ICoordinationClient))))
            .CombineLatest(
                context.KeepWatching(path, ObserveAssignment(context, path), interrupted),
                static (members, stored) => stored with { Members = members });
    }

    /// <summary>Returns the assignment that should replace the stored one, or null if nothing needs to be written.</summary>
    public PartitionAssignment? Correction(PartitionSet own)
    {
        if (Assignment is null)
            return null;

        PartitionAssignment next = UsesHashing ? PartitionAssignment.None : PartitionAssignor.Next(Assignment, Members, own);
        return next.IsSameAs(Assignment) ? null : next;
    }

    /// <summary>A denied read is a value and no failure, because the group can hash without the assignment.</summary>
    private static IObservable<PartitionGroupView> ObserveAssignment(RecipeContext context, ZnodePath path) => Observable
        .Defer(() => context.Client.Observe(path))
        .Where(static view => view.Freshness != Freshness.Suspended)
        .Select(static view => view.Current is { } znode
            ? new PartitionGroupView([], PartitionAssignment.Read(znode.Data), znode.Stat.Version, znode.Stat.Czxid)
            : new PartitionGroupView([], PartitionAssignment.None, Version: 0))
        .Catch(static (AccessDeniedException e) => Observable.Throw<PartitionGroupView>(e).Prepend(new([], Assignment: null, Version: 0)))
        .RetryWhen(failures => failures.SelectMany(failure => Observable.FromAsync(stop =>
            failure is AccessDeniedException ? Task.Delay(AssignmentKeeper.ProbeInterval, context.Time, stop) : Task.FromException(failure))));

    private sealed class Builder(ZnodePath path) : SnapshotBuilder<ImmutableDictionary<string, string>>
    {
        private ImmutableDictionary<string, string> _members = [];

        protected override bool Apply(TreeChange change)
        {
            if (change.Path == path)
                return false;

            _members = change.After is { } znode && Group.IsMember(znode)
                ? _members.SetItem(change.Path.Name, PartitionMember.DigestIn(znode.Data.Span))
                : _members.Remove(change.Path.Name);
            return true;
        }

        // Keep the current members while disconnected. Even if they are stale, each partition's lock prevents two concurrent owners.
        protected override ImmutableDictionary<string, string>? Build(Freshness freshness) => freshness == Freshness.Suspended ? null : _members;
    }
}
