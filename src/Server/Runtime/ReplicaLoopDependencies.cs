using Coordination.Server.Diagnostics;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime;

internal sealed record ReplicaLoopDependencies
{
    public required StorageEngine Storage { get; init; }

    public required MonotonicClock Clock { get; init; }

    public required ServerLog Log { get; init; }

    /// <summary>Null if auditing is off.</summary>
    public AuditLog? Audit { get; init; }

    public SessionLog? Sessions { get; init; }

    public required ServerMetrics Metrics { get; init; }

    public required IFourLetterCommands Commands { get; init; }

    public TrafficLimits Limits { get; init; } = new();

    /// <summary>Returns a random number in the range [0, 1) for the connection throttle.</summary>
    public required Func<double> NextRandom { get; init; }

    public required ILoopRunner Runner { get; init; }

    public SyncStrategy Sync { get; init; }

    /// <summary>The duration from which an fsync is logged as slow.</summary>
    public TimeSpan SlowSync { get; init; } = TimeSpan.FromSeconds(1);

    public required DiskReserve Reserve { get; init; }

    public TimeSpan ReserveCheckInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Whether old files are deleted after each snapshot, and when the disk has no space for one.</summary>
    public bool Purge { get; init; }

    public RestoreStatus Restore { get; } = new();

    /// <summary>Null on a standalone server.</summary>
    public MemberDependencies? Member { get; init; }
}
