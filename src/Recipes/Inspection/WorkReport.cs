using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Describes background work. Each list is sorted by path.</summary>
/// <param name="Failures">The reports of the elected services and partitioners that keep failing.</param>
/// <param name="Partitioners">The partitioners and partitioned services.</param>
public sealed record WorkReport(IReadOnlyList<FailureReport> Failures, IReadOnlyList<PartitionerDescription> Partitioners);

/// <summary>Describes how one elected service or partitioner keeps failing on one instance.</summary>
/// <param name="Path">The path of the election or the partitioner.</param>
/// <param name="Instance">The participant ID or identity of the instance.</param>
/// <param name="SessionId">The ID of the instance's session.</param>
/// <param name="Count">The number of failing partitions, or 1 for an elected service.</param>
/// <param name="Failures">The failures for which the report has room, oldest first. There is at least one.</param>
public sealed record FailureReport(ZnodePath Path, string Instance, long SessionId, int Count, IReadOnlyList<WorkFailure> Failures)
{
    /// <summary>Gets a value that indicates whether the report is about an elected service.</summary>
    public bool IsElection => Failures is [{ Partition: null }];

    /// <summary>Gets a value that indicates whether the instance runs no partitions, because it cannot join its group or stands by after failures.</summary>
    public bool IsWholeInstance => Failures is [{ Partition: FailureTracker.AllPartitions }];
}

/// <summary>Describes work that has thrown several times in a row.</summary>
/// <param name="Partition">The name of the partition, or <see langword="null"/> for an elected service.</param>
/// <param name="ExceptionType">The full type name of the latest exception.</param>
/// <param name="Since">The time of the first of these exceptions, according to the instance's clock.</param>
public sealed record WorkFailure(string? Partition, string ExceptionType, DateTimeOffset Since);

/// <summary>Describes a partitioner or a partitioned service.</summary>
/// <param name="Path">The path of the partitioner.</param>
/// <param name="Instances">The members of its group, sorted by identity.</param>
/// <param name="Partitions">The known partitions, sorted by name.</param>
/// <param name="IsComplete">
/// Whether all partitions are known. While the group stores no assignment, only those with a lock or a reported failure are.
/// </param>
public sealed record PartitionerDescription(
    ZnodePath Path, IReadOnlyList<PartitionerInstance> Instances, IReadOnlyList<PartitionDescription> Partitions, bool IsComplete)
{
    /// <summary>Gets the time since which the members report that instances keep crashing, or <see langword="null"/> if they do not.</summary>
    public DateTimeOffset? CrashLoopSince { get; init; }
}

/// <summary>Describes a member of a partitioner's group.</summary>
/// <param name="Identity">The identity of the instance, by default its host name and process ID. If that is not stored, it names the session.</param>
/// <param name="SessionId">The ID of its session.</param>
/// <param name="Partitions">The number of partitions that it owns.</param>
/// <param name="Failing">The number of those that keep failing.</param>
public sealed record PartitionerInstance(string Identity, long SessionId, int Partitions, int Failing)
{
    /// <summary>Gets the reason why the instance leaves its partitions to the others, or <see langword="null"/> if it does not.</summary>
    public StandbyReason? Standby { get; init; }
}

/// <summary>Specifies why an instance of a partitioner stands by.</summary>
public enum StandbyReason
{
    /// <summary>The instance has just started, while instances keep crashing.</summary>
    CrashLoop,

    /// <summary>All partitions of the instance kept failing.</summary>
    Failing,
}

/// <summary>Describes a partition.</summary>
/// <param name="Name">The name of the partition.</param>
/// <param name="State">The state of its work.</param>
/// <param name="Owner">The instance that holds its lock, or else the one that runs it next, or <see langword="null"/> if there is none.</param>
/// <param name="Lock">Its lock, or <see langword="null"/> if that has no holder.</param>
/// <param name="Failure">The failure that its owner reports, or <see langword="null"/>.</param>
public sealed record PartitionDescription(string Name, PartitionStatus State, string? Owner, LockDescription? Lock, WorkFailure? Failure)
{
    /// <summary>Gets the time since which the partition has been failing or waiting, or <see langword="null"/> in other states.</summary>
    public DateTimeOffset? Since => State == PartitionStatus.Waiting
        ? Lock?.Waiters.FirstOrDefault(static waiter => waiter.FencingToken != 0)?.Since
        : Failure?.Since;
}

/// <summary>Specifies the state of a partition.</summary>
public enum PartitionStatus
{
    /// <summary>The owner holds the lock, and reports no failure.</summary>
    Running,

    /// <summary>The owner does not hold the lock, as between two runs.</summary>
    Idle,

    /// <summary>The partition may be failing, because its owner has more failures than its report can name.</summary>
    Unknown,

    /// <summary>The partition is assigned to no running instance.</summary>
    Unowned,

    /// <summary>The next owner waits for the current one to stop.</summary>
    Waiting,

    /// <summary>The work has thrown several times in a row.</summary>
    Failing,
}
