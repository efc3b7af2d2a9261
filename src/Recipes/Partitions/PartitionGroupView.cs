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

    /// <summary>The notes of the members that have any, by member ID.</summary>
    public ImmutableDictionary<string, MemberNotes> Notes { get; init; } = [];

    /// <summary>Whether the members have been the same for long enough. See <see cref="Settling"/>.</summary>
    public bool IsSettled { get; init; }

    /// <summary>The ID of the member that joined first.</summary>
    public string? Oldest { get; init; }

    /// <summary>The zxid that stored the assignment.</summary>
    public long Written { get; init; }

    /// <summary>The zxid of the last join or new digest among the current members.</summary>
    public long Announced { get; init; }

    /// <summary>The parent of the members. Each write of the assignment rewrites it, which proves that write after a deletion.</summary>
    public Znode? Directory { get; init; }

    /// <summary>Whether the znode exists and has been written.</summary>
    public bool IsWritten => Version != 0;

    public AssignmentState State => this switch
    {
        { UsesHashing: true } => AssignmentState.Hashed,
        { Assignment: null or { Shares: [] } } => AssignmentState.Missing,
        { IsWritten: false } => AssignmentState.Remembered,
        _ => AssignmentState.Stored,
    };

    /// <summary>Whether other members may remember a later assignment.</summary>
    public bool HasMissedWrite => State == AssignmentState.Remembered && Directory?.Stat.Mzxid > Written;

    /// <summary>Whether members have only left since the assignment was written, so that the others can keep their shares.</summary>
    public bool HasOnlyLeaves => Assignment is { Shares.Length: > 0 }
        && !HasMissedWrite
        && Announced <= Written
        && Members.Values.All(Assignment.Covers)
        && Assignment.Shares.All(share => !Members.TryGetValue(share.Owner, out string? digest) || share.Sets.Contains(digest, StringComparer.Ordinal));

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
            .Concat(Observable.Throw<PartitionGroupView>(new ObjectDisposedException(nameof(ICoordinationClient))))
            .CombineLatest(
                context.KeepWatching(path, ObserveAssignment(context, path), interrupted),
                static (members, stored) =>
                    members with { Assignment = stored.Assignment, Version = stored.Version, Created = stored.Created, Written = stored.Written })
            .Scan(static (previous, view) => view.After(previous));
    }

    /// <summary>Keeps a deleted assignment in effect. It is stored again only when the members change, so that it uses no quota meanwhile.</summary>
    public PartitionGroupView After(PartitionGroupView previous)
    {
        bool isDeleted = !IsWritten && Assignment is { Shares: [] } && previous.Assignment is { Shares.Length: > 0 };
        return isDeleted && !UsesHashing ? this with { Assignment = previous.Assignment, Written = previous.Written } : this;
    }

    /// <summary>Returns the assignment that should replace the stored one, or null if nothing needs to be written.</summary>
    public PartitionAssignment? Correction(PartitionSet own)
    {
        if (Assignment is null)
            return null;

        PartitionAssignment next = UsesHashing ? PartitionAssignment.None : PartitionAssignor.Next(Assignment, Members, own, IsSettled);

        // A new member needs the assignment even if it gets no partition.
        bool isUnknownToSome = HasMissedWrite || (State == AssignmentState.Remembered && Announced > Written);
        return next.IsSameAs(Assignment) && !isUnknownToSome ? null : next;
    }

    /// <summary>A denied read is a value and no failure, because the group can hash without the assignment.</summary>
    private static IObservable<PartitionGroupView> ObserveAssignment(RecipeContext context, ZnodePath path) => Observable
        .Defer(() => context.Client.Observe(path))
        .Where(static view => view.Freshness != Freshness.Suspended)
        .Select(static view => view.Current is { } znode
            ? new PartitionGroupView([], PartitionAssignment.Read(znode.Data), znode.Stat.Version, znode.Stat.Czxid) { Written = znode.Stat.Mzxid }
            : new PartitionGroupView([], PartitionAssignment.None, Version: 0))
        .Catch(static (AccessDeniedException e) => Observable.Throw<PartitionGroupView>(e).Prepend(new([], Assignment: null, Version: 0)))
        .RetryWhen(failures => failures.SelectMany(failure => Observable.FromAsync(stop =>
            failure is AccessDeniedException ? Task.Delay(AssignmentKeeper.ProbeInterval, context.Time, stop) : Task.FromException(failure))));

    private sealed class Builder(ZnodePath path) : SnapshotBuilder<PartitionGroupView>
    {
        private readonly Dictionary<string, ZnodeStat> _stats = new(StringComparer.Ordinal);

        // Sorted, because a view is built after every change.
        private readonly SortedSet<MemberZxid> _joins = new(MemberZxid.Order);
        private readonly SortedSet<MemberZxid> _writes = new(MemberZxid.Order);
        private ImmutableDictionary<string, string> _members = [];
        private ImmutableDictionary<string, MemberNotes> _notes = [];
        private Znode? _directory;

        protected override bool Apply(TreeChange change)
        {
            if (change.Path == path)
            {
                _directory = change.After;
            }
            else if (change.After is { } znode && Group.IsMember(znode))
            {
                _members = _members.SetItem(change.Path.Name, PartitionMember.DigestOf(znode));
                _notes = MemberNotes.Of(znode) is { IsEmpty: false } notes ? _notes.SetItem(change.Path.Name, notes) : _notes.Remove(change.Path.Name);
                Record(change.Path.Name, znode.Stat);
            }
            else
            {
                _members = _members.Remove(change.Path.Name);
                _notes = _notes.Remove(change.Path.Name);
                Record(change.Path.Name, stat: null);
            }

            return true;
        }

        // Keep the current members while disconnected. Even if they are stale, each partition's lock prevents two concurrent owners.
        protected override PartitionGroupView? Build(Freshness freshness) => freshness == Freshness.Suspended ? null : new(_members, Assignment: null, Version: 0)
        {
            Oldest = _joins.Min?.Id,
            Announced = _writes.Max?.Zxid ?? 0,
            Directory = _directory,
            Notes = _notes,
        };

        private void Record(string id, ZnodeStat? stat)
        {
            if (_stats.Remove(id, out ZnodeStat old))
            {
                _joins.Remove(new(old.Czxid, id));
                _writes.Remove(new(old.Mzxid, id));
            }

            if (stat is not { } current)
                return;

            _stats.Add(id, current);
            _joins.Add(new(current.Czxid, id));
            _writes.Add(new(current.Mzxid, id));
        }
    }

    private sealed record MemberZxid(long Zxid, string Id)
    {
        public static Comparer<MemberZxid> Order { get; } =
            Comparer<MemberZxid>.Create(static (x, y) => x.Zxid == y.Zxid ? string.CompareOrdinal(x.Id, y.Id) : x.Zxid.CompareTo(y.Zxid));
    }
}
