using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Joins the members, the assignment, the locks and the failure reports of one partitioner. A session identifies an instance.</summary>
internal sealed class PartitionRecognition(ZnodePath path)
{
    private readonly Dictionary<string, Znode> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, LockDescription> _locks = new(StringComparer.Ordinal);
    private readonly Dictionary<long, FailureReport> _reports = [];
    private readonly Dictionary<long, string> _identities = [];
    private PartitionAssignment _assignment = PartitionAssignment.None;

    private bool IsPartitioner => _assignment.Shares.Length > 0 || _members.Keys.Any(PartitionMember.HasMarker);

    public static bool MayBeMember(Znode znode) => (znode.Stat.EphemeralOwner != 0 || znode.Stat == default)
        && Guid.TryParseExact(znode.Path.Name, "D", out _) && znode.Path.Parent.Name == PartitionGroupView.GroupName;

    public static bool MayBeAssignment(Znode znode) => PartitionAssignment.MayBeAt(znode.Path)
        && (znode.Stat is { Cversion: not 0, DataLength: > 0 } || znode.Stat == default) && znode.Data.Span is [] or [0x1f, 0x8b, ..];

    public static bool MayBeReference(Znode znode) => (znode.Stat.EphemeralOwner != 0 || znode.Stat == default)
        && AssignmentReference.IsName(znode.Path.Name) && PartitionAssignment.MayBeAt(znode.Path.Parent);

    public static List<PartitionerDescription> Describe(Znode[] znodes, IEnumerable<LockDescription> locks, IEnumerable<FailureReport> reports)
    {
        Dictionary<ZnodePath, PartitionRecognition> found = [];
        foreach (Znode member in znodes.Where(MayBeMember))
            At(member.Path.Parent.Parent)._members[member.Path.Name] = member;
        foreach (Znode stored in znodes.Where(MayBeAssignment))
            At(stored.Path.Parent.Parent)._assignment = PartitionAssignment.Read(stored.Data) ?? PartitionAssignment.None;
        if (found.Count == 0)
            return [];

        foreach (Znode reference in znodes.Where(MayBeReference))
            At(reference.Path.Parent.Parent.Parent)._identities[reference.Stat.EphemeralOwner] = Encoding.UTF8.GetString(reference.Data.Span);
        foreach (FailureReport report in reports.Where(static report => !report.IsElection))
            At(report.Path)._reports[report.SessionId] = report;
        foreach (LockDescription held in locks.Where(static held => held.Kind == RecipeKind.Mutex))
            AddLock(found, held);
        return [.. found.Values.Where(static one => one.IsPartitioner).Select(static one => one.Describe()).OrderBy(static one => one.Path)];

        PartitionRecognition At(ZnodePath root) => found.TryGetValue(root, out PartitionRecognition? known) ? known : found[root] = new(root);
    }

    /// <summary>Searches all ancestors, because a name with slashes spans several segments.</summary>
    private static void AddLock(Dictionary<ZnodePath, PartitionRecognition> found, LockDescription held)
    {
        for (ZnodePath child = held.Path; !child.IsRoot; child = child.Parent)
        {
            if (child.Parent.Name == Partitioner.LocksName && found.TryGetValue(child.Parent.Parent, out PartitionRecognition? owner))
            {
                owner._locks[LockName.FromPath(child.Parent, held.Path)] = held;
                return;
            }
        }
    }

    private PartitionerDescription Describe()
    {
        string[] digests = [.. _members.Values.Select(PartitionMember.DigestOf).Distinct(StringComparer.Ordinal)];
        Dictionary<string, Instance?> owners = Owners(usesAssignment: _assignment.Shares.Length > 0 && !Array.Exists(digests, PartitionMember.IsHashing));
        Dictionary<long, int> counts = owners.Values.OfType<Instance>().CountBy(static owner => owner.Session).ToDictionary();
        ILookup<long, StandbyReason?> standby = _members.Values.ToLookup(static member => member.Stat.EphemeralOwner, StandbyOf);
        IEnumerable<PartitionerInstance> instances =
            from instance in owners.Values.OfType<Instance>().Concat(_members.Values.Select(InstanceOf)).DistinctBy(static one => one.Session)
            let failing = _reports.GetValueOrDefault(instance.Session) is { IsWholeInstance: false } report ? report.Count : 0
            select new PartitionerInstance(instance.Identity, instance.Session, Math.Max(failing, counts.GetValueOrDefault(instance.Session)), failing)
            {
                Standby = standby[instance.Session].FirstOrDefault(),
            };
        return new(
            path,
            [.. instances.OrderBy(static instance => instance.Identity, StringComparer.Ordinal)],
            [.. owners.OrderBy(static owner => owner.Key, StringComparer.Ordinal).Select(owner => Describe(owner.Key, owner.Value))],
            IsComplete: Array.TrueForAll(digests, _assignment.Covers))
        {
            CrashLoopSince = _members.Values.Where(static member => MemberNotes.Of(member).SeesCrashLoop)
                .Min(static member => (DateTimeOffset?)DateTimeOffset.FromUnixTimeMilliseconds(member.Stat.Mtime)),
        };
    }

    private static StandbyReason? StandbyOf(Znode member) => MemberNotes.Of(member) switch
    {
        { StandsBy: false } => null,
        { IsFailing: true } => StandbyReason.Failing,
        _ => StandbyReason.CrashLoop,
    };

    /// <summary>A lock overrides the assignment. A report can be a moment behind, so it names an owner only if there is no assignment.</summary>
    private Dictionary<string, Instance?> Owners(bool usesAssignment)
    {
        IEnumerable<(string, Instance?)> assigned =
            from share in _assignment.Shares
            let member = _members.GetValueOrDefault(share.Owner)
            let owner = member is null ? null : InstanceOf(member)
            from name in share.Partitions
            select (name, owner);
        IEnumerable<(string, Instance?)> reported =
            from report in _reports.Values
            from name in report.Failures.Select(static failure => failure.Partition).OfType<string>()
            where name != FailureTracker.AllPartitions
            select (name, (Instance?)new Instance(report.Instance, report.SessionId));

        Dictionary<string, Instance?> owners = new(StringComparer.Ordinal);
        foreach ((string name, Instance? owner) in usesAssignment ? assigned : reported)
            owners[name] = owner;
        foreach ((string name, LockDescription held) in _locks)
            owners[name] = held.Holders.Select(static holder => new Instance(holder.Identity, holder.SessionId)).FirstOrDefault();
        return owners;
    }

    private PartitionDescription Describe(string name, Instance? owner)
    {
        LockDescription? held = _locks.GetValueOrDefault(name);
        FailureReport? report = owner is null ? null : _reports.GetValueOrDefault(owner.Session);
        WorkFailure? failure = report?.Failures.FirstOrDefault(failure => failure.Partition == name);
        PartitionStatus state = held switch
        {
            _ when owner is null => PartitionStatus.Unowned,
            { Contenders.Count: > 1 } => PartitionStatus.Waiting,
            _ when failure is not null => PartitionStatus.Failing,
            _ when report?.Count > report?.Failures.Count => PartitionStatus.Unknown,
            null => PartitionStatus.Idle,
            _ => PartitionStatus.Running,
        };
        return new(name, state, owner?.Identity, held, failure);
    }

    /// <summary>A member's identity is stored with the assignment. Without one, only a report or its session names it.</summary>
    private Instance InstanceOf(Znode member)
    {
        long session = member.Stat.EphemeralOwner;
        return new(_identities.GetValueOrDefault(session) ?? _reports.GetValueOrDefault(session)?.Instance ?? Invariant($"session 0x{session:x}"), session);
    }

    private sealed record Instance(string Identity, long Session);
}
