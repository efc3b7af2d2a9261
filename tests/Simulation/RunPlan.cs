using Coordination.Server.Replication;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Episodes;

namespace Coordination.Simulation;

/// <summary>The parameters of a run, chosen at random from its seed: servers, clients, workload and fault rates.</summary>
internal sealed record RunPlan
{
    /// <summary>The <c>initLimit</c>: the timeout in ticks for each phase of connecting to a leader.</summary>
    public const int InitLimit = 10;

    public required ulong Seed { get; init; }

    public required int Voters { get; init; }

    public required int Observers { get; init; }

    /// <summary>The number of servers that are not initial members.</summary>
    public int Spares { get; init; }

    /// <summary>Whether clients reconfigure the ensemble.</summary>
    public bool Reconfigures { get; init; }

    public MemberKinds Kinds { get; init; } = MemberKinds.Alike;

    /// <summary>Whether observers replicate from followers.</summary>
    public bool ObserverMasters { get; init; }

    public required int Clients { get; init; }

    /// <summary>How long faults are injected, in virtual milliseconds.</summary>
    public required int SafetyMilliseconds { get; init; }

    /// <summary>The length of a tick, in milliseconds.</summary>
    public required int Tick { get; init; }

    /// <summary>The <c>syncLimit</c>: the number of ticks without traffic after which a quorum connection is closed.</summary>
    public required int SyncLimit { get; init; }

    /// <summary>Whether the members that support heartbeats use them.</summary>
    public bool HasHeartbeats { get; init; } = true;

    /// <summary>The memory budget of each server; null for no limit.</summary>
    public MemoryBudget? Memory { get; init; }

    /// <summary>The size of each server's in-memory buffer of recent log entries.</summary>
    public required int HistoryBytes { get; init; }

    /// <summary>Whether the leader always synchronizes learners with a snapshot.</summary>
    public required bool ForceSnapshot { get; init; }

    /// <summary>The value of the zxid's counter at which the leader gracefully starts a new epoch.</summary>
    public required uint CounterLimit { get; init; }

    /// <summary>The number of transactions between snapshots.</summary>
    public required int SnapCount { get; init; }

    public required int SnapRetain { get; init; }

    public required int PreAllocKiB { get; init; }

    /// <summary>The ratio of log size to snapshot size above which a learner gets a snapshot instead of the log.</summary>
    public required double SnapshotSizeFactor { get; init; }

    /// <summary>Whether a server's event loop calls fsync itself when the disk is idle, instead of using the log thread.</summary>
    public required bool SyncInPlace { get; init; }

    /// <summary>Typical latency of a link, in microseconds.</summary>
    public required int LinkLatency { get; init; }

    /// <summary>Typical duration of an fsync, in microseconds.</summary>
    public required int SyncLatency { get; init; }

    /// <summary>Whether the network splits sent data at random offsets.</summary>
    public required bool CutsPieces { get; init; }

    /// <summary>The maximum clock drift, in thousandths.</summary>
    public required int Drift { get; init; }

    /// <summary>A client's mean pause between requests, in virtual microseconds.</summary>
    public required int ThinkTime { get; init; }

    /// <summary>Whether local sessions and read-only mode are enabled. A session becomes global when it creates an ephemeral.</summary>
    public required bool LocalSessions { get; init; }

    /// <summary>Whether some ACLs deny reads.</summary>
    public bool HidesZnodes { get; init; }

    public RareFeatures Features { get; init; } = RareFeatures.None;

    public required FaultRates Faults { get; init; }

    public required WorkloadRates Workload { get; init; }

    /// <summary>The mean time between rounds of faults, in microseconds.</summary>
    public required int FaultInterval { get; init; }

    /// <summary>The scripted fault sequences that the run plays before its random faults.</summary>
    public Episode[] Episodes { get; init; } = [];

    /// <summary>The microseconds that are added to each liveness timeout to allow for slow disks and links.</summary>
    public long Slowness => (SyncLatency * 500L) + (LinkLatency * 500L) + 10_000_000;

    /// <summary>The server options of a run in which a test sends the requests itself; null if simulated clients send them.</summary>
    public RunScript? Script { get; init; }

    /// <summary>
    /// The only faults and requests to execute while <c>Shrinker</c> minimizes a failing run; null to execute all of them.
    /// </summary>
    public IReadOnlySet<Decision>? Kept { get; init; }

    /// <summary>A small, fast plan without random faults, for scenarios.</summary>
    public static RunPlan Calm(ulong seed) => Draw(seed) with
    {
        Voters = 3,
        Observers = 0,
        Clients = 4,
        Tick = 200,
        SyncLimit = 5,
        HistoryBytes = 1 << 20,
        ForceSnapshot = false,
        CounterLimit = 0xFFF0_0000,
        SnapCount = 100_000,
        SnapRetain = 3,
        PreAllocKiB = 0,
        SnapshotSizeFactor = 0.33,
        SyncInPlace = false,
        LinkLatency = 200,
        SyncLatency = 200,
        Drift = 0,
        LocalSessions = false,
        HidesZnodes = false,
        Spares = 0,
        Reconfigures = false,
        Kinds = MemberKinds.Alike,
        Features = RareFeatures.None,
        Episodes = [],
        Memory = null,
        HasHeartbeats = true,
        ThinkTime = 20_000,
        Faults = new FaultRates(),
        Workload = WorkloadRates.Draw(new RandomSource(seed)),
    };

    /// <summary>Creates a memory budget whose maximum request size suits the small requests of simulated clients.</summary>
    public static MemoryBudget BudgetOf(int bytes) => new(bytes, MaxRequest: 4096);

    public static RunPlan Draw(ulong seed)
    {
        var random = new RandomSource(seed);
        int voters = random.Below(20) switch { < 12 => 3, < 18 => 5, 18 => 1, _ => 7 };
        int tick = random.Of(200, 200, 500, 1000, 2000);
        RunPlan plan = new()
        {
            Seed = seed,
            Voters = voters,
            Observers = random.NextBool(250) ? random.Between(1, 2) : 0,
            Clients = random.Between(1, random.Of(3, 6, 16)),
            SafetyMilliseconds = random.Between(40_000, 160_000) + (tick * 20),
            Tick = tick,
            SyncLimit = random.Of(3, 5, 5),
            HistoryBytes = random.Of(1, 600, 4000, 1 << 20),
            ForceSnapshot = random.NextBool(80),
            CounterLimit = random.NextBool(120) ? (uint)random.Between(60, 300) : 0xFFF0_0000,
            SnapCount = random.Of(5, 30, 100, 100, 1000, 1000, 100_000, 100_000),
            SnapRetain = random.Of(1, 3, 3),
            PreAllocKiB = random.Of(0, 0, 0, 64),
            SnapshotSizeFactor = random.Of(-1, 0.33, 0.33, 1000),
            SyncInPlace = random.NextBool(400),
            LinkLatency = random.Of(50, 200, 1000, 10_000),
            SyncLatency = random.Of(50, 200, 2000, 20_000),
            CutsPieces = random.NextBool(300),
            Drift = random.Of(0, 0, 10, 50),
            ThinkTime = random.Of(50_000, 200_000, 500_000, 2_000_000),
            LocalSessions = random.NextBool(250),
            Faults = FaultRates.Draw(random),
            Workload = WorkloadRates.Draw(random),
            FaultInterval = random.Of(30_000, 100_000, 300_000),
            Features = RareFeatures.Draw(seed),
        };
        return AddFeatures(plan, random);
    }

    private static RunPlan AddFeatures(RunPlan plan, RandomSource random)
    {
        if (plan.Features.HasQuotas)
            plan.Workload.Weights[(int)OperationKind.ChangeQuota] = 5;

        // These features are chosen last, so that they do not change the random values chosen above.
        if (random.NextBool(250))
            plan = plan with { Faults = plan.Faults with { FillDisk = random.Between(1, 40), LackRoom = random.Between(0, 5) } };
        plan = plan with { ObserverMasters = plan.Observers > 0 && random.NextBool(500) };
        if (random.NextBool(700))
        {
            plan = plan with { HidesZnodes = random.NextBool(350) };
        }
        else
        {
            // Runs with reconfiguration use no ACLs that deny reads, because the reconfiguring client is the superuser and bypasses ACLs.
            plan.Workload.Weights[(int)OperationKind.ChangeMembers] = random.Of(1, 3, 10);
            plan.Workload.Weights[(int)OperationKind.ReadMembers] = 3;
            plan = plan with { Reconfigures = true, Spares = random.Below(3) };
        }

        int servers = plan.Voters + plan.Observers + plan.Spares;
        plan = plan with { Kinds = MemberKinds.Draw(random, plan.Voters, servers, mayWeigh: !plan.Reconfigures) };

        // Runs with reconfiguration lose no disks: a restored backup would have an outdated member list, and removed members may need the
        // lost data.
        if (random.NextBool(300) && !plan.Reconfigures)
            plan = plan with { Faults = plan.Faults with { LoseDisk = random.Between(1, 30), SetBackDisk = random.Between(0, 30) } };
        if (random.NextBool(250))
            plan = plan with { Faults = plan.Faults with { BlockPort = random.Between(1, 60) } };
        if (random.NextBool(150))
            plan = plan with { Kinds = plan.Kinds with { Apache = plan.Kinds.Apache | random.Below(2 << servers) } };
        plan = plan with { HasHeartbeats = random.NextBool(850) };

        // Set no memory budget in runs with quotas or reconfiguration, because the server's own writes for them ignore the budget.
        if (random.NextBool(300) && !plan.Reconfigures && !plan.Features.HasQuotas)
            plan = plan with { Memory = BudgetOf(random.Of(24_000, 48_000, 160_000, 400_000)) };
        if (random.NextBool(300) && !plan.Reconfigures)
            plan = plan with { Faults = plan.Faults with { DamageFile = random.Between(1, 30) } };
        if (random.NextBool(200) && !plan.Reconfigures)
            plan = plan with { Faults = plan.Faults with { ForeignDisk = random.Between(1, 30) } };
        if (random.NextBool(250))
            plan = plan with { Faults = plan.Faults with { DegradeDisk = random.Between(1, 20) } };
        return plan with { Episodes = Episode.Draw(plan) };
    }
}

/// <summary>The probability of each fault per round, in thousandths.</summary>
internal sealed record FaultRates
{
    /// <summary>A server's process is killed.</summary>
    public int Kill { get; init; }

    /// <summary>A server's machine loses power.</summary>
    public int PowerLoss { get; init; }

    /// <summary>A server writes a snapshot, even if none is due.</summary>
    public int Snapshot { get; init; }

    /// <summary>All servers lose power.</summary>
    public int Blackout { get; init; }

    /// <summary>A stopped server starts.</summary>
    public int Restart { get; init; }

    /// <summary>The network is partitioned in a random way.</summary>
    public int Cut { get; init; }

    /// <summary>All partitions heal.</summary>
    public int Heal { get; init; }

    /// <summary>A connection between servers breaks.</summary>
    public int Break { get; init; }

    public int Pause { get; init; }

    /// <summary>A server's next fsync fails.</summary>
    public int FailSync { get; init; }

    /// <summary>A server's disk stalls for a while.</summary>
    public int SlowDisk { get; init; }

    /// <summary>All fsyncs of a server become slow, or fast again.</summary>
    public int DegradeDisk { get; init; }

    /// <summary>A leader transfers leadership.</summary>
    public int HandOver { get; init; }

    /// <summary>A server's wall clock jumps.</summary>
    public int WallJump { get; init; }

    /// <summary>A client's connection breaks.</summary>
    public int BreakClient { get; init; }

    /// <summary>A server's free space drops to the reserve, or recovers.</summary>
    public int FillDisk { get; init; }

    /// <summary>A write fails because the disk is full.</summary>
    public int LackRoom { get; init; }

    /// <summary>A server restarts with an empty disk, if the others do not need its data.</summary>
    public int LoseDisk { get; init; }

    /// <summary>A server restarts with an older copy of its disk, if the others do not need its data.</summary>
    public int SetBackDisk { get; init; }

    /// <summary>A firewall blocks a server's quorum port or its election port until the network heals.</summary>
    public int BlockPort { get; init; }

    /// <summary>A server restarts with a flipped bit in a snapshot or log, if the undamaged voters are a quorum.</summary>
    public int DamageFile { get; init; }

    /// <summary>A server restarts with the disk of another ensemble, if the others do not need its data.</summary>
    public int ForeignDisk { get; init; }

    public static FaultRates Draw(RandomSource random)
    {
        // Many runs have only one or two kinds of faults.
        int presence = random.Of(150, 300, 500);
        int Rate(int max) => random.NextBool(presence) ? random.Between(1, max) : 0;
        return new FaultRates
        {
            Kill = Rate(60),
            PowerLoss = Rate(60),
            Snapshot = Rate(60),
            Blackout = Rate(10),
            Restart = random.Between(40, 300),
            Cut = Rate(60),
            Heal = random.Between(20, 200),
            Break = Rate(60),
            Pause = Rate(60),
            FailSync = Rate(10),
            SlowDisk = Rate(30),
            HandOver = Rate(20),
            WallJump = Rate(20),
            BreakClient = Rate(60),
        };
    }
}
