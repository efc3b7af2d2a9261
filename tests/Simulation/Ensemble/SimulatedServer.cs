using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tree;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Ensemble;

/// <summary>The details of a power loss.</summary>
/// <param name="Operations">The index of the running batch's operation at which power fails; null if the batch never starts.</param>
/// <param name="Survival">The probability that each unsynced change survives.</param>
internal readonly record struct PowerLoss(int? Operations, double Survival);

/// <summary>
/// One server: the real replica, consensus and storage, hosted as in production but without threads and sockets. Its disk and clock survive
/// restarts.
/// </summary>
internal sealed partial class SimulatedServer : IMemberState
{
    private const string Data = "/data";
    private const string Log = "/log";

    private static readonly Server.Operations.AccessRules Operator = new() { SuperDigest = DigestIdentity.Create(Clients.SimulatedClient.Operator) };

    private readonly SimulatedWorld _world;
    private readonly double _rate;
    private readonly Chance _chance;
    private long _wallOffset;
    private int _lastTimer;
    private long _timerAt = long.MaxValue;
    private PauseGrace _grace = new();
    private bool _isInTurn;
    private bool _isAnswerDue;

    public SimulatedServer(SimulatedWorld world, long sid, Chance chance)
    {
        _world = world;
        Sid = sid;
        _chance = chance;
        _rate = 1 + ((chance.Fraction() - 0.5) * 2 * world.Plan.Drift / 1000);
        _orders = new DiskQueue(this, world, chance.Fork());
    }

    public SimulatedWorld World => _world;

    public long Sid { get; }

    public SimulatedDisk Disk { get; private set; } = new();

    /// <summary>The replica; null while the server is down.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>Log, snapshots and epochs; null while the server is down.</summary>
    public MemberStore? Store { get; private set; }

    /// <summary>The invariant checks' copy of its log.</summary>
    public ShadowLog Shadow { get; private set; } = new();

    /// <summary>The other state that the invariant checks track for it.</summary>
    public ServerRecord Record { get; } = new();

    /// <summary>Incremented at each start and stop, so that callbacks of an earlier process are ignored.</summary>
    public int Incarnation { get; private set; }

    /// <summary>The time at which its pause ends.</summary>
    public long PausedUntil { get; private set; }

    /// <summary>Whether it resumes by reading its clients' sockets, before it sees its timers and the other members.</summary>
    public bool ReadsClientsFirst { get; private set; }

    /// <summary>The number of unprocessed events that arrived during a pause.</summary>
    public int Waiting { get; set; }

    /// <summary>The time until which the server is paused or its disk is busy. No progress is required before then.</summary>
    public long HeldUpUntil => Math.Max(PausedUntil, _orders.BusyUntil);

    public bool IsUp => Replica is not null;

    public bool IsDiskBusy => !_orders.IsIdle;

    /// <summary>Whether free space has dropped to the disk reserve.</summary>
    public bool IsDiskFull { get; private set; }

    public bool IsServing => Replica is { IsServing: true };

    /// <summary>Whether it is an established leader.</summary>
    public bool IsLeading => Replica is { IsServing: true, Status.State: PeerState.Leading };

    /// <summary>Its monotonic clock.</summary>
    public long LocalTime => 1000 + (long)(_world.Now * _rate / 1000);

    Zxid IMemberState.LastProcessed => Replica!.LastProcessed;

    private bool IsCurrent => _world.Plan.Kinds.IsCurrent(Sid);

    private bool HasHeartbeats => IsCurrent && _world.Plan.HasHeartbeats;

    private ReplicaTime Time => new(LocalTime, SimulatedWorld.Epoch + (_world.Now / 1000) + _wallOffset);

    private StorageOptions StorageOptions => new()
    {
        DataDirectory = Data,
        DataLogDirectory = Log,
        PreAllocSizeKiB = _world.Plan.PreAllocKiB,
        SnapCount = _world.Plan.SnapCount,
        SnapRetainCount = _world.Plan.SnapRetain,
        SnapshotSizeFactor = _world.Plan.SnapshotSizeFactor,

        // Small enough that runs exceed it.
        MaxLaggingLogBytes = _world.Plan.SnapshotSizeFactor > 1 ? 1 << 16 : 0,
        TrustsEmpty = !Condition.IsWiped,
        RepairsDamage = IsCurrent,
        QuarantineLimit = QuarantineLimit,
    };

    /// <summary>A hash of its state.</summary>
    public ulong StateMark => Replica is null
        ? 0
        : (ulong)Replica.LastProcessed.Value ^ (Replica.State.Tree.Digest << 1) ^ ((ulong)Replica.Status.State << 40) ^ (ulong)Shadow.DurableCount;

    /// <summary>Starts the server and recovers from its disk.</summary>
    public void Start()
    {
        Incarnation++;
        MemberStore store = Open();
        if (store.Engine.Recovery.Notes.Any(static note => note.StartsWith("Truncated '", StringComparison.Ordinal)))
            _world.Probes.Hit("torn-tail-cut");
        RecoveredMember member = store.Recover(_world.Plan.HistoryBytes);
        if (store.Engine.Unusable is { } reason)
            StartWithoutFiles(reason, hasAcceptedLoss: store.AcceptedLoss is not null);
        else
            _world.Rules.Recovered(this, ReadBack(store), member.State, hasAcceptedLoss: store.AcceptedLoss is not null);
        Store = store;
        if (store.IsTrusted)
            RegainVote();
        MemoryBudget? budget = _world.Plan.Memory;
        ZabOptions consensus = _world.Plan.Script?.Consensus(ZabOptions()) ?? ZabOptions();
        ReplicaOptions options = _world.Plan.Script?.Replica(ReplicaOptions()) ?? ReplicaOptions();
        EnsembleMembership membership = new(budget?.Apply(consensus) ?? consensus, StartFrom(member));
        Replica = new Replica(budget?.Apply(options) ?? options, member.State, membership);
        (_record, _synced, _isRecordDue) = (Replica.Ensemble!.Guard.Record, default, false);
        _world.Network.Started(this);
        Begin();
        End();
        if (IsDiskFull)
            Later(1, TellRoom);
    }

    /// <summary>Kills the process. The machine keeps running, so unsynced writes survive.</summary>
    public void Kill()
    {
        bool hasFailed = _chance.Happens(400) && _orders.BreakOff(_chance.Below(12));
        Gone();
        Disk.ProcessEnded();

        // After a failed fsync, the page cache still shows the dropped data, so the machine must reboot.
        if (hasFailed)
            Disk = Disk.AfterCrash(_chance.ToRandom(), 0);
    }

    /// <summary>Cuts the machine's power, possibly during a disk operation.</summary>
    /// <param name="loss">When power fails and how much survives; null to choose at random.</param>
    public void LosePower(PowerLoss? loss = null)
    {
        // Most batches are one write and one fsync, so prefer the first operations.
        if (loss is null && IsUp && _chance.Happens(800))
            _orders.BreakOff(_chance.Below(_chance.Of(2, 12)));
        else if (loss is { Operations: { } operations } && IsUp)
            _orders.BreakOff(operations);
        Gone();
        Disk = Disk.AfterCrash(_chance.ToRandom(), loss?.Survival ?? _chance.Of(0, 1, 0.5, 0.5, 0.9, 0.1));
    }

    /// <summary>Schedules a power loss for the disk's next batch.</summary>
    public void Doom() => _orders.IsDoomed = true;

    /// <summary>Cancels the scheduled power loss.</summary>
    public void Undoom() => _orders.IsDoomed = false;

    /// <summary>Pauses the process. Its events accumulate and arrive together when it resumes.</summary>
    public void Pause(long until, bool readsClientsFirst = false)
    {
        PausedUntil = Math.Max(PausedUntil, until);
        ReadsClientsFirst = readsClientsFirst;
    }

    public void SetWallClock(long milliseconds) => _wallOffset = milliseconds;

    public void FailNextSync() => Disk.FailSyncAt = Disk.Syncs + 1;

    /// <summary>Simulates free space dropping to the reserve, or recovering.</summary>
    public void SetDiskFull(bool isFull)
    {
        if (IsDiskFull == isFull)
            return;
        IsDiskFull = isFull;
        Later(1, TellRoom);
    }

    /// <summary>Stalls the disk.</summary>
    public void DelayDisk(long microseconds) => _orders.Delay(microseconds);

    /// <summary>Begins a loop iteration.</summary>
    public Replica Begin()
    {
        if (_isInTurn)
            throw new ViolationException("host", "a turn begins inside another");
        _isInTurn = true;
        Record.TreeBefore = Replica!.LastProcessed.Value;
        Replica.BeginTurn(Time);
        return Replica;
    }

    /// <summary>Ends the loop iteration and executes its effects.</summary>
    public void End()
    {
        Replica replica = Replica!;
        if (_grace.MayTick(LocalTime, replica.NextTickAt))
            replica.Tick();
        else if (LocalTime >= replica.NextTickAt)
            replica.Ensemble?.Awake();
        replica.CompleteTurn();
        TurnCompleted?.Invoke(replica);
        CarryOut(replica);
        _isInTurn = false;

        // A test that limits the responses also decides when they continue.
        if (replica.HasWaitingAnswers && !_isAnswerDue && replica.AnswerShare is null)
        {
            _isAnswerDue = true;
            Later(1, AnswerWaiting);
        }

        ResumeWriters();
        _world.Rules.AfterTurn(this);
        SetTimer(replica);
    }

    /// <summary>Runs a loop iteration with one input.</summary>
    public void Turn(Action<Replica> input)
    {
        input(Begin());
        End();
    }

    /// <summary>Handles a timer event, unless a newer timer has replaced it.</summary>
    public void Timer(long number)
    {
        if (number != _lastTimer || Replica is null)
            return;
        _timerAt = long.MaxValue;
        Begin();
        End();
    }

    /// <summary>Runs an action after a delay, unless the process has ended by then.</summary>
    public void Later(long microseconds, Action action)
    {
        int incarnation = Incarnation;
        _world.Events.Add(_world.Now + microseconds, new SimulatedEvent(EventKind.Call, this, () =>
        {
            if (incarnation == Incarnation && Replica is not null)
                action();
        }));
    }

    /// <inheritdoc/>
    public override string ToString() => Replica is null
        ? $"{Sid} down, log {Shadow}"
        : $"{Sid} {Replica.Status.State} of {Replica.Status.Leader} in {Replica.Status.Epoch}, {(IsServing ? "serving" : "not serving")}, "
            + $"tree {Replica.LastProcessed}, log {Shadow}, epochs {Store!.AcceptedEpoch} {Store.CurrentEpoch}"
            + (HeldUpUntil > _world.Now ? $", held up until {HeldUpUntil / 1000} ms" : "")
            + DescribeMembers() + (Replica.Status.State == PeerState.Looking ? $", {Replica.Ensemble!.Election}" : "");

    /// <summary>The durable value of an epoch file; -1 if it is missing or invalid.</summary>
    public int DurableEpoch(string name) =>
        Disk.DurableContent(Path.Combine(SnapshotFiles, name)) is { } bytes
        && int.TryParse(System.Text.Encoding.ASCII.GetString(bytes), out int epoch) ? epoch : -1;

    /// <summary>Whether the log files have unsynced changes.</summary>
    public bool HasPendingLog => Disk.HasPending(LogFiles);

    TreeSnapshot? IMemberState.TryBeginSnapshot() => Replica!.State.Tree.HasSnapshot ? null : Replica.BeginSnapshot();

    private void TellRoom() => Turn(replica => replica.SetDiskReserve(IsDiskFull));

    private MemberStore Open()
    {
        try
        {
            return MemberStore.Open(Disk, StorageOptions with { Random = _chance.ToRandom() });
        }
        catch (StorageException refused)
        {
            throw new ViolationException("start", $"server {Sid} refuses to start: {refused.Message}", refused);
        }
    }

    private static ShadowLog.Recovered ReadBack(MemberStore store)
    {
        StorageRecovery found = store.Engine.Recovery;
        List<ShadowEntry> entries = [];
        found.Replay((zxid, entry) => entries.Add(new ShadowEntry(zxid, ShadowLog.HashOf(entry))));
        return new ShadowLog.Recovered(found.Snapshot?.Last ?? Zxid.Zero, entries);
    }

    private void Gone()
    {
        Replica = null;
        Configurations = null;
        Store?.Dispose();
        Store = null;
        Incarnation++;
        _isInTurn = false;
        _isAnswerDue = false;
        _timerAt = long.MaxValue;
        _grace = new PauseGrace();
        _received = null;
        _connecting = 0;
        PausedUntil = 0;
        _snapshot = null;
        _isBarred = false;
        _orders.Clear();
        foreach (Clients.ClientWire wire in _clients)
            wire.IsOverAtServer = true;
        _clients.Clear();
        Record.Stopped();
    }

    private ReplicaOptions ReplicaOptions() => new()
    {
        TickMilliseconds = _world.Plan.Tick,
        ServerId = (byte)Sid,
        SessionIdSeedMilliseconds = SimulatedWorld.Epoch + (_world.Now / 1000),
        ContainerCheckIntervalMilliseconds = _world.Plan.Tick * 5,
        Rules = new Server.Operations.WriteRules
        {
            ExtendedTypes = true,
            EnforceQuota = _world.Plan.Besides.HasQuotas,
            ReconfigEnabled = _world.Plan.Reconfigures,
            MinVoters = 1,
        },
        Access = _world.Plan.Reconfigures ? Operator : Server.Operations.AccessRules.Default,
        MaxEphemeralBytes = _world.Plan.Besides.MaxEphemeralBytes,
        StopOnDigestMismatch = !_world.Plan.Besides.Diverges,
        NewEnsembleId = IsCurrent ? new Guid(Incarnation, (short)Sid, 1, BitConverter.GetBytes(_world.Plan.Seed)) : null,
        LocalSessions = _world.Plan.LocalSessions,
        UpgradesLocalSessions = _world.Plan.LocalSessions,
        ReadOnlyMode = _world.Plan.LocalSessions,
    };

    private ZabOptions ZabOptions() => new()
    {
        Sid = Sid,
        ProtocolVersion = _world.Plan.Kinds.VersionOf(Sid),
        Tick = _world.Plan.Tick,
        InitLimit = RunPlan.InitLimit,
        SyncLimit = _world.Plan.SyncLimit,

        // The defaults, shortened for short ticks so that they still expire before syncLimit and initLimit.
        HeartbeatTimeout = HasHeartbeats ? Math.Min(1500, _world.Plan.Tick * 5 / 2) : 0,
        ElectionTimeout = IsCurrent ? Math.Min(2000, _world.Plan.Tick * 5) : 0,
        ReconfigEnabled = _world.Plan.Reconfigures,
        HasObserverMasters = _world.Plan.ObserverMasters,
        MaxHistoryBytes = _world.Plan.HistoryBytes,
        CounterLimit = _world.Plan.CounterLimit,
        ForceSnapshot = _world.Plan.ForceSnapshot,
    };

    private void SetTimer(Replica replica)
    {
        long due = _grace.Plan(replica.NextTickAt);
        if (due == long.MaxValue)
            return;

        long at = Math.Max(_world.Now + 1, (long)((due - 1000) * 1000 / _rate) + 1000);
        if (at >= _timerAt && _timerAt > _world.Now)
            return;

        _timerAt = at;
        _world.Events.Add(at, new SimulatedEvent(EventKind.Timer, this, null, ++_lastTimer));
    }

    private void AnswerWaiting()
    {
        _isAnswerDue = false;
        Turn(static replica => replica.AnswerWaiting());
    }
}
