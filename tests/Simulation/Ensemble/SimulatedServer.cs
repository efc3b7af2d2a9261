using System.Text;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tree;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Ensemble;

/// <summary>When a power loss happens and how much data survives it.</summary>
/// <param name="Operations">The index of the disk operation in the running batch at which power fails; null for before the batch.</param>
/// <param name="Survival">The probability that each unsynced change survives.</param>
internal readonly record struct PowerLoss(int? Operations, double Survival);

/// <summary>A durable copy of a disk, with the invariant checks' own record of the log entries on it.</summary>
internal sealed record DiskCopy(SimulatedDisk Disk, ShadowLog Shadow);

/// <summary>
/// One server: the real replica, consensus and storage, hosted as in production but without threads and sockets. Its disk and clock survive
/// restarts.
/// </summary>
internal sealed class SimulatedServer : IMemberState
{
    private const string Data = "/data";
    private const string Log = "/log";
    private static readonly Server.Operations.AccessRules Operator = new() { SuperDigest = DigestIdentity.Create(Clients.SimulatedClient.Operator) };

    /// <summary>
    /// The maximum time, in microseconds, for which the server's event loop is blocked when it calls fsync itself. In the real server,
    /// another thread then takes over the event loop.
    /// </summary>
    private const long LongestInPlace = 2 * LogPipeline.WatchdogInterval * 1000;

    public const string LogFiles = Log + "/version-2";

    public const string SnapshotFiles = Data + "/version-2";

    /// <summary>How many sets of snapshots and logs the quarantine folder can hold.</summary>
    public const int QuarantineLimit = 3;

    private const int RecordDelay = 5000;

    // The server uses the full path, which has a drive letter on Windows.
    private static readonly string ConfigurationFile = Path.GetFullPath("/conf/zoo.cfg");

    private readonly SimulatedCluster _cluster;
    private readonly double _rate;
    private readonly RandomSource _random;
    private long _wallOffset;
    private int _lastTimer;
    private long _timerAt = long.MaxValue;
    private PauseGrace _grace = new();
    private bool _isInIteration;
    private bool _isResponseDue;
    private readonly DiskQueue _diskJobs;
    private PeerEnd? _received;
    private int _connecting;
    private bool _areSnapshotsSuspended;
    private PendingSnapshot? _snapshot;
    private CommitRecord _record;
    private (Guid Id, HistoryTraits Traits) _synced;
    private bool _isRecordDue;

    public SimulatedServer(SimulatedCluster cluster, long sid, RandomSource random)
    {
        _cluster = cluster;
        Sid = sid;
        _random = random;
        _rate = 1 + ((random.Fraction() - 0.5) * 2 * cluster.Plan.Drift / 1000);
        _diskJobs = new DiskQueue(this, cluster, random.Fork());
        Connections = new ClientConnections(this, cluster);
    }

    public SimulatedCluster Cluster => _cluster;

    public long Sid { get; }

    public ClientConnections Connections { get; }

    public SimulatedDisk Disk { get; private set; } = new();

    /// <summary>The replica; null while the server is down.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>Log, snapshots and epochs; null while the server is down.</summary>
    public MemberStore? Store { get; private set; }

    /// <summary>The copy of the server's log that the invariant checks use.</summary>
    public ShadowLog Shadow { get; private set; } = new();

    public ServerRecord Record { get; } = new();

    /// <summary>Incremented at each start and stop, so that callbacks of an earlier process are ignored.</summary>
    public int Incarnation { get; private set; }

    public long PausedUntil { get; private set; }

    /// <summary>Whether the server, after a pause, reads its clients' sockets before it handles timers and peers.</summary>
    public bool ReadsClientsFirst { get; private set; }

    /// <summary>The number of unprocessed events that arrived during a pause.</summary>
    public int Waiting { get; set; }

    /// <summary>The time until which the server is paused or its disk is busy. The checks require no progress before then.</summary>
    public long HeldUpUntil => Math.Max(PausedUntil, _diskJobs.BusyUntil);

    public bool IsUp => Replica is not null;

    public bool IsDiskBusy => !_diskJobs.IsIdle;

    /// <summary>Whether the server serves transactions that are not durable in its own log.</summary>
    public bool IsAheadOfDisk => Replica is { ServesClients: true } && Replica.LastProcessed > Shadow.Durable;

    /// <summary>Whether free space has dropped to the disk reserve.</summary>
    public bool IsDiskFull { get; private set; }

    public bool IsServing => Replica is { IsServing: true };

    /// <summary>Whether the server is an established leader.</summary>
    public bool IsLeading => Replica is { IsServing: true, Status.State: PeerState.Leading };

    /// <summary>The server's monotonic clock.</summary>
    public long LocalTime => 1000 + (long)(_cluster.Now * _rate / 1000);

    Zxid IMemberState.LastProcessed => Replica!.LastProcessed;

    /// <summary>Whether the server has an identity, a commit record and heartbeats. Under a script, those would add steps that it does not expect.</summary>
    private bool IsCurrent => _cluster.Plan.Kinds.IsCurrent(Sid) && _cluster.Plan.Script is null;

    private bool AutoCreates => IsCurrent && _cluster.Plan.Features.AutoCreates;

    private bool HasHeartbeats => IsCurrent && _cluster.Plan.HasHeartbeats;

    private ReplicaTime Time => new(LocalTime, SimulatedCluster.Epoch + (_cluster.Now / 1000) + _wallOffset);

    private StorageOptions StorageOptions => new()
    {
        DataDirectory = Data,
        DataLogDirectory = Log,
        PreAllocSizeKiB = _cluster.Plan.PreAllocKiB,
        SnapCount = _cluster.Plan.SnapCount,
        SnapRetainCount = _cluster.Plan.SnapRetain,
        SnapshotSizeFactor = _cluster.Plan.SnapshotSizeFactor,

        // Keep the limit on log bytes retained for lagging members small, so that runs reach it.
        MaxLaggingLogBytes = _cluster.Plan.SnapshotSizeFactor > 1 ? 1 << 16 : 0,
        TrustsEmpty = !Condition.IsWiped,
        DoubtsEmpty = AutoCreates,
        RepairsDamage = IsCurrent,
        QuarantineLimit = QuarantineLimit,
    };

    public ulong StateHash => Replica is null
        ? 0
        : (ulong)Replica.LastProcessed.Value ^ (Replica.State.Tree.Digest << 1) ^ ((ulong)Replica.Status.State << 40) ^ (ulong)Shadow.DurableCount;

    /// <summary>Starts the server and recovers from its disk.</summary>
    public void Start()
    {
        Incarnation++;
        MemberStore store = Open();
        if (store.Engine.Recovery.Notes.Any(static note => note.StartsWith("Truncated '", StringComparison.Ordinal)))
            _cluster.Probes.Hit("torn-tail-cut");
        RecoveredMember member = store.Recover(_cluster.Plan.HistoryBytes);
        if (store.Engine.Unusable is { } reason)
            StartWithoutFiles(reason, hasAcceptedLoss: store.AcceptedLoss is not null);
        else
            _cluster.Rules.Recovered(this, ReadBack(store), member.State, hasAcceptedLoss: store.AcceptedLoss is not null);
        Store = store;
        if (store.IsTrusted)
            RegainVote();
        MemoryBudget? budget = _cluster.Plan.Memory;
        ZabOptions consensus = _cluster.Plan.Script?.Consensus(ZabOptions()) ?? ZabOptions();
        ReplicaOptions options = _cluster.Plan.Script?.Replica(ReplicaOptions()) ?? ReplicaOptions();
        EnsembleMembership membership = new(budget?.Apply(consensus) ?? consensus, StartFrom(member));
        Replica = new Replica(budget?.Apply(options) ?? options, member.State, membership);
        (_record, _synced, _isRecordDue) = (Replica.Ensemble!.Guard.Record, default, false);
        _cluster.Network.Started(this);
        Begin();
        End();
        if (IsDiskFull)
            Later(1, ReportDiskSpace);
    }

    /// <summary>Kills the process. The machine keeps running, so unsynced writes survive.</summary>
    public void Kill()
    {
        bool hasFailed = _random.NextBool(400) && _diskJobs.BreakOff(_random.Below(12));
        OnStopped();
        Disk.ProcessEnded();

        // After a failed fsync, the page cache still shows data that will never reach the disk. Simulate a reboot to discard that data.
        if (hasFailed)
            Disk = Disk.AfterCrash(_random.ToRandom(), 0);
    }

    /// <summary>Cuts the machine's power, possibly during a disk operation.</summary>
    /// <param name="loss">When power fails and how much survives; null to choose at random.</param>
    public void LosePower(PowerLoss? loss = null)
    {
        if (IsAheadOfDisk)
            _cluster.Probes.Hit("power-lost-ahead-of-disk");

        // Most batches are one write and one fsync, so prefer the first operations.
        if (loss is null && IsUp && _random.NextBool(800))
            _diskJobs.BreakOff(_random.Below(_random.Of(2, 12)));
        else if (loss is { Operations: { } operations } && IsUp)
            _diskJobs.BreakOff(operations);
        OnStopped();
        Disk = Disk.AfterCrash(_random.ToRandom(), loss?.Survival ?? _random.Of(0, 1, 0.5, 0.5, 0.9, 0.1));
    }

    public void SchedulePowerLoss() => _diskJobs.IsPowerLossScheduled = true;

    public void CancelPowerLoss() => _diskJobs.IsPowerLossScheduled = false;

    /// <summary>Pauses the process. Its events accumulate and arrive together when it resumes.</summary>
    public void Pause(long until, bool readsClientsFirst = false)
    {
        PausedUntil = Math.Max(PausedUntil, until);
        ReadsClientsFirst = readsClientsFirst;
    }

    public void SetWallClock(long milliseconds) => _wallOffset = milliseconds;

    public void FailNextSync() => Disk.FailSyncAt = Disk.Syncs + 1;

    /// <summary>Simulates that the free disk space has dropped to the reserve, or has risen above it again.</summary>
    public void SetDiskFull(bool isFull)
    {
        if (IsDiskFull == isFull)
            return;
        IsDiskFull = isFull;
        Later(1, ReportDiskSpace);
    }

    public void DelayDisk(long microseconds) => _diskJobs.Delay(microseconds);

    /// <summary>Begins an iteration of the server's event loop.</summary>
    public Replica Begin()
    {
        if (_isInIteration)
            throw new ViolationException("host", "loop iterations are nested");
        _isInIteration = true;
        Record.TreeBefore = Replica!.LastProcessed.Value;
        Replica.BeginIteration(Time);
        return Replica;
    }

    /// <summary>Ends the loop iteration and executes the replica's output.</summary>
    public void End()
    {
        Replica replica = Replica!;
        if (_grace.MayTick(LocalTime, replica.NextTickAt))
            replica.Tick();
        else if (LocalTime >= replica.NextTickAt)
            replica.Ensemble?.ResumeAfterPause();
        replica.CompleteIteration();
        IterationCompleted?.Invoke(replica);
        CarryOut(replica);
        _isInIteration = false;

        // Schedule another iteration for the responses that are still waiting, unless a test has set ResponseBudget and processes them
        // itself.
        if (replica.HasWaitingResponses && !_isResponseDue && replica.ResponseBudget is null)
        {
            _isResponseDue = true;
            Later(1, ProcessWaiting);
        }

        Connections.ResumeWriters();
        _cluster.Rules.AfterIteration(this);
        SetTimer(replica);
    }

    public void RunIteration(Action<Replica> input)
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
        _cluster.Events.Add(_cluster.Now + microseconds, new SimulatedEvent(EventKind.Call, this, () =>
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
            + (HeldUpUntil > _cluster.Now ? $", held up until {HeldUpUntil / 1000} ms" : "")
            + DescribeMembers() + (Replica.Status.State == PeerState.Looking ? $", {Replica.Ensemble!.Election}" : "");

    /// <summary>The durable value of an epoch file; -1 if it is missing or invalid.</summary>
    public int DurableEpoch(string name) =>
        Disk.DurableContent(Path.Combine(SnapshotFiles, name)) is { } bytes
        && int.TryParse(System.Text.Encoding.ASCII.GetString(bytes), out int epoch) ? epoch : -1;

    public bool HasPendingLog => Disk.HasPending(LogFiles);

    TreeSnapshot? IMemberState.TryBeginSnapshot() => Replica!.State.Tree.HasSnapshot ? null : Replica.BeginSnapshot();

    private void ReportDiskSpace() => RunIteration(replica => replica.SetDiskReserve(IsDiskFull));

    private MemberStore Open()
    {
        try
        {
            return MemberStore.Open(Disk, StorageOptions with { Random = _random.ToRandom() });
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

    private void OnStopped()
    {
        Replica = null;
        Configurations = null;
        Store?.Dispose();
        Store = null;
        Incarnation++;
        _isInIteration = false;
        _isResponseDue = false;
        _timerAt = long.MaxValue;
        _grace = new PauseGrace();
        _received = null;
        _connecting = 0;
        PausedUntil = 0;
        _snapshot = null;
        _areSnapshotsSuspended = false;
        _diskJobs.Clear();
        Connections.Clear();
        Record.Stopped();
    }

    private ReplicaOptions ReplicaOptions() => new()
    {
        TickMilliseconds = _cluster.Plan.Tick,
        ServerId = (byte)Sid,
        SessionIdSeedMilliseconds = SimulatedCluster.Epoch + (_cluster.Now / 1000),
        ContainerCheckIntervalMilliseconds = _cluster.Plan.Tick * 5,
        Rules = new Server.Operations.WriteRules
        {
            ExtendedTypes = true,
            EnforceQuota = _cluster.Plan.Features.HasQuotas,
            ReconfigEnabled = _cluster.Plan.Reconfigures,
            MinVoters = 1,
        },
        Access = _cluster.Plan.Reconfigures ? Operator : Server.Operations.AccessRules.Default,
        MaxEphemeralBytes = _cluster.Plan.Features.MaxEphemeralBytes,
        StopOnDigestMismatch = !_cluster.Plan.Features.Diverges,
        NewEnsembleId = IsCurrent ? new Guid(Incarnation, (short)Sid, 1, BitConverter.GetBytes(_cluster.Plan.Seed)) : null,
        LocalSessions = _cluster.Plan.LocalSessions,
        UpgradesLocalSessions = _cluster.Plan.LocalSessions,
        ReadOnlyMode = _cluster.Plan.LocalSessions,
    };

    private ZabOptions ZabOptions() => new()
    {
        Sid = Sid,
        ProtocolVersion = _cluster.Plan.Kinds.VersionOf(Sid),
        Tick = _cluster.Plan.Tick,
        InitLimit = RunPlan.InitLimit,
        SyncLimit = _cluster.Plan.SyncLimit,

        // Use the default timeouts, but shorten them if the tick is short, so that they expire before syncLimit and initLimit.
        HeartbeatTimeout = HasHeartbeats ? Math.Min(1500, _cluster.Plan.Tick * 5 / 2) : 0,
        ElectionTimeout = IsCurrent ? Math.Min(2000, _cluster.Plan.Tick * 5) : 0,
        ReconfigEnabled = _cluster.Plan.Reconfigures,
        HasObserverMasters = _cluster.Plan.ObserverMasters,
        MaxHistoryBytes = _cluster.Plan.HistoryBytes,
        CounterLimit = _cluster.Plan.CounterLimit,
        ForceSnapshot = _cluster.Plan.ForceSnapshot,
    };

    private void SetTimer(Replica replica)
    {
        long due = _grace.Plan(replica.NextTickAt);
        if (due == long.MaxValue)
            return;

        long at = Math.Max(_cluster.Now + 1, (long)((due - 1000) * 1000 / _rate) + 1000);
        if (at >= _timerAt && _timerAt > _cluster.Now)
            return;

        _timerAt = at;
        _cluster.Events.Add(at, new SimulatedEvent(EventKind.Timer, this, null, ++_lastTimer));
    }

    private void ProcessWaiting()
    {
        _isResponseDue = false;
        RunIteration(static replica => replica.ProcessWaiting());
    }

    /// <summary>Completes the disk's running batch. A disk error stops the server.</summary>
    public void DiskDone(long number)
    {
        try
        {
            _diskJobs.Done(number);
        }
        catch (DiskException failed)
        {
            DiskFailed(failed);
        }
        catch (StorageException) when (Condition.IsDamaged)
        {
            _cluster.Probes.Hit("stopped-by-damage");
            _diskJobs.Clear();
            _cluster.Faults.Stop(this, isPower: false);
            Start();
        }
    }

    public void ReportDiskJob(DiskJob job)
    {
        Replica replica = Begin();
        ZabPeer peer = replica.Ensemble!;
        switch (job)
        {
            case { Entries: { } entries }:
                replica.LogPersisted(entries.Entries[^1].Zxid);
                entries.Bytes.Dispose();
                break;
            case { Command.Kind: DiskCommandKind.SaveEpochs }:
                peer.EpochsSaved(job.Command.AcceptedEpoch, job.Command.CurrentEpoch);
                break;
            case { Command.IsAnswered: false }:
                break;
            case { Command.Kind: DiskCommandKind.Truncate }:
                AllowSnapshots();
                if (job.Rebuilt is { } rebuilt)
                    Replace(rebuilt);
                if (job.IsDone)
                    peer.Truncated(job.Command.Zxid);
                else
                    peer.TruncationFailed();
                break;
            default:
                AllowSnapshots();
                RegainVote();
                Replace(job.Received!);
                peer.SnapshotInstalled(job.Command.Zxid);
                break;
        }

        End();
    }

    /// <summary>Replaces the replica's tree. The new tree may contain uncommitted entries.</summary>
    public void DisconnectClients() => Replica!.DisconnectForNewState();

    public void Replace(RecoveredState state)
    {
        Record.Applied = -1;
        Replica!.ReplaceState(state);
    }

    public void BeginSnapshot()
    {
        // Do not take a snapshot after data loss, because the next start would treat the incomplete tree as valid.
        if (_areSnapshotsSuspended || HasLostData || Condition.IsForeign || _snapshot is not null || Replica!.State.Tree.HasSnapshot)
            return;

        TreeSnapshot snapshot = Replica.BeginSnapshot();
        _snapshot = new PendingSnapshot(snapshot, Store!.Engine.BeginSnapshot(snapshot.Zxid));
        Later(_cluster.Plan.SyncLatency, ContinueSnapshot);
    }

    /// <inheritdoc/>
    public void SuspendSnapshots()
    {
        _areSnapshotsSuspended = true;
        _snapshot?.Abandon();
        _snapshot = null;
    }

    /// <inheritdoc/>
    public void AllowSnapshots() => _areSnapshotsSuspended = false;

    private void ContinueSnapshot()
    {
        try
        {
            if (_snapshot is not { } snapshot)
                return;
            if (snapshot.Continue())
            {
                Later(_cluster.Plan.SyncLatency, ContinueSnapshot);
                return;
            }

            if (!Replica!.MayPublishSnapshot(snapshot.Zxid))
            {
                _cluster.Probes.Hit("snapshot-waits-for-log");
                Later(Math.Max(10_000, _diskJobs.BusyUntil - _cluster.Now), ContinueSnapshot);
                return;
            }

            OwnDiskRules.SnapshotPublished(this, snapshot.Zxid);
            snapshot.Publish();
            _snapshot = null;
            _cluster.Probes.Hit("snapshot-written");
            if (Store!.Engine.Purge().Count > 0)
                _cluster.Probes.Hit("files-purged");
        }
        catch (DiskException failed)
        {
            DiskFailed(failed);
        }
    }

    /// <summary>Stops the server after a disk error. The machine reboots too, because its page cache can no longer be trusted.</summary>
    private void DiskFailed(DiskException failed)
    {
        if (!_cluster.Faults.MayFail(this))
            throw new ViolationException("disk", $"{this}: {failed.Message}", failed);
        _cluster.Probes.Hit("stopped-by-its-disk");
        _diskJobs.Clear();
        _cluster.Faults.Stop(this, isPower: true);
    }

    /// <summary>Whether the event loop may call fsync itself: no other input is waiting, and the disk is idle and usually fast.</summary>
    private bool MaySyncInPlace => _cluster.Plan.SyncInPlace && Waiting == 0 && _diskJobs.IsQuiet
        && _cluster.Plan.SyncLatency * TimeSpan.TicksPerMicrosecond <= LogPipeline.SlowForInPlace;

    private void CarryOut(Replica replica)
    {
        ZabOutbox outbox = replica.Ensemble!.Outbox;
        bool inPlace = outbox.Log.Entries.Count > 0 && outbox.Disk.Count == 0 && MaySyncInPlace;
        if (outbox.Trace.Exists(static trace => trace.Kind == PeerTraceKind.Established))
            _cluster.Rules.Established(this);
        _cluster.Rules.Submitted(this, outbox);
        Submit(outbox);
        RecordCommits(replica.Ensemble.Guard.Record);
        foreach (PeerTrace trace in outbox.Trace)
        {
            Note(trace.Kind.ToString(), trace.Sid, trace.Detail);
            if (_cluster.Faults.HasEnded && trace is { Kind: PeerTraceKind.RoleChanged, Sid: -1 })
                Record.Searches++;
        }

        foreach (TraceEvent trace in replica.Outbox.Trace)
            Note(trace.Kind.ToString(), trace.Id, trace.Detail);
        foreach (PeerLink link in outbox.Dirty)
            Flush((PeerEnd)link.Owner!);
        foreach (TransferCommand command in outbox.Transfers)
            BeginTransfer(command);
        foreach (NetworkCommand command in outbox.Network)
            CarryOut(command);
        Connections.FlushClients(replica);
        outbox.Clear();
        replica.Outbox.Clear();
        if (inPlace)
            PauseForInlineSync();
    }

    /// <summary>Pauses the server while its event loop is blocked in fsync, for at most <see cref="LongestInPlace"/>.</summary>
    private void PauseForInlineSync()
    {
        long limit = _cluster.Now + LongestInPlace;
        if (_diskJobs.BusyUntil > limit)
            _cluster.Probes.Hit("left-a-hanging-sync");
        Pause(Math.Min(_diskJobs.BusyUntil, limit));
    }

    private void Note(string kind, long id, string detail)
    {
        _cluster.Trace.Add(_cluster.Now, Sid, kind, id, 0, detail);
        _cluster.Probes.Hit(kind);
    }

    private void Submit(ZabOutbox outbox)
    {
        int done = 0;
        foreach (DiskCommand command in outbox.Disk)
        {
            SubmitEntries(outbox.Log, done, command.AfterEntries);
            done = command.AfterEntries;
            if (command.Kind is DiskCommandKind.Truncate or DiskCommandKind.InstallSnapshot)
                SuspendSnapshots();
            _diskJobs.Submit(new DiskJob
            {
                Command = command,
                MustRebuild = command.Kind == DiskCommandKind.Truncate && command.Zxid < Replica!.LastProcessed,
                Received = command.Kind == DiskCommandKind.InstallSnapshot ? TakeReceived() : null,
            });
        }

        SubmitEntries(outbox.Log, done, outbox.Log.Entries.Count);
    }

    private void SubmitEntries(LogBatch log, int from, int to)
    {
        if (from == to)
            return;

        LogBatch batch = new();
        for (int i = from; i < to; i++)
            batch.Add(log.Entries[i].Zxid, log[i]);
        _diskJobs.Submit(new DiskJob { Entries = batch });
    }

    private RecoveredState TakeReceived()
    {
        RecoveredState state = _received?.Reception?.TakeState()
            ?? throw new ViolationException("host", "cannot install a snapshot that was not received");
        _received = null;
        return state;
    }

    private void BeginTransfer(TransferCommand command)
    {
        var end = (PeerEnd)command.Link.Owner!;
        switch (command.Kind)
        {
            case TransferKind.LocateHistory:
                _cluster.Probes.Hit("history-looked-for");
                Later(_cluster.Plan.SyncLatency, () => RunIteration(replica => replica.Ensemble!.HistoryLocated(command.Link, Locate(command))));
                break;
            case TransferKind.SendHistory or TransferKind.SendSnapshot when !end.HasEnded:
                _cluster.Probes.Hit(command.Kind.ToString());
                end.Transfer = command.Kind == TransferKind.SendSnapshot
                    ? new SnapshotTransfer(this)
                    : new HistoryPiece(Store!.Engine, command.After, command.UpTo);
                Later(10, () => Continue(end));
                break;
            case TransferKind.DiscardSnapshot:
                end.Reception = null;
                if (ReferenceEquals(_received, end))
                    _received = null;
                break;
            default:
                break;
        }
    }

    private Zxid? Locate(in TransferCommand command)
    {
        try
        {
            return Store!.Locate(command.After, command.UpTo);
        }
        catch (StorageException)
        {
            return null;
        }
    }

    private void Continue(PeerEnd end)
    {
        if (end.HasEnded || end.Transfer is not { } transfer)
            return;

        Replica replica = Begin();
        TransferStep step = transfer.Fill(end.Link.Output, _cluster.Plan.CutsPieces ? 2000 : 16_000);
        Send(end);
        switch (step)
        {
            case TransferStep.More:
                Later(50, () => Continue(end));
                break;
            case TransferStep.Waiting:
                Later(10_000, () => Continue(end));
                break;
            case TransferStep.Done:
                end.Transfer = null;
                transfer.ReportSent(replica.Ensemble!, end.Link);
                transfer.Dispose();
                break;
            case TransferStep.Failed when Condition.IsDamaged:
                _cluster.Probes.Hit("history-unreadable");
                End(end);
                break;
            default:
                throw new ViolationException("host", $"{this}: cannot read the history that was located in the log files");
        }

        End();
    }

    /// <summary>The file and the tree of a snapshot that is being written.</summary>
    private sealed class PendingSnapshot(TreeSnapshot tree, SnapshotFileWriter file)
    {
        private const int SliceBytes = 2000;

        private bool _hasMore = true;

        public Zxid Zxid => tree.Zxid;

        /// <summary>Writes the next part of the snapshot, and returns whether more remains.</summary>
        public bool Continue()
        {
            if (!_hasMore)
                return false;

            using FrameBuffer slice = new();
            _hasMore = tree.WriteSlice(slice, SliceBytes);
            file.Append(slice.WrittenSpan);
            return _hasMore;
        }

        public void Publish()
        {
            file.Complete(tree.Zxid, (long)tree.Digest);
            file.Dispose();
        }

        public void Abandon()
        {
            file.Dispose();
            tree.Abandon();
        }
    }

    /// <summary>Whether a snapshot is partly received.</summary>
    public bool IsTakingSnapshot => _received is { Reception.HasAll: false };

    public void Accept(PeerEnd end)
    {
        end.IsOpen = true;
        RunIteration(replica => replica.Ensemble!.LearnerArrived(end.Link));
    }

    /// <summary>Notifies the replica that its connection to the leader is established.</summary>
    public void Reach(PeerEnd end)
    {
        end.IsOpen = true;
        RunIteration(replica => replica.Ensemble!.LeaderReached(end.Link));
    }

    /// <summary>Handles the arrival of bytes, or of the end of the stream, from a peer.</summary>
    public void Arrived(PeerEnd end, Piece piece)
    {
        if (piece.Bytes is not { } bytes)
        {
            Lose(end);
            return;
        }

        ReportUnsent(end.Other);
        bytes.CopyTo(end.Received.GetSpan(bytes.Length));
        end.Received.Advance(bytes.Length);
        Replica replica = Begin();

        // Only on a slow link does a packet take long enough for its parts to matter to a timeout.
        if (_cluster.Network.BytesPerSecond is not null)
            replica.Ensemble!.BytesArrived(end.Link);
        TakeAll(end, replica.Ensemble!);
        End();
    }

    public void Lose(PeerEnd end)
    {
        if (end.HasEnded)
            return;
        Forget(end);
        RunIteration(replica => replica.Ensemble!.Lost(end.Link));
    }

    /// <summary>Processes complete packets and snapshot bytes until the link closes.</summary>
    private void TakeAll(PeerEnd end, ZabPeer peer)
    {
        ReadOnlySpan<byte> rest = end.Received.WrittenSpan;
        while (!end.HasEnded && end.Link.Close == LinkCloseReason.None && !rest.IsEmpty)
        {
            if (end.Reception is { HasAll: false } reception)
            {
                rest = rest[reception.Take(rest)..];
                reception.ProgressAt = _cluster.Now;
                if (reception.HasAll)
                    Later(1 + _random.Below(_cluster.Plan.SyncLatency), () => Load(end, reception));
                continue;
            }

            if (!QuorumPacketReader.TryRead(rest, QuorumPacket.DefaultMaxData, out QuorumPacketView packet))
                break;

            _cluster.Rules.Packets.PacketReceived(this, packet);
            if (packet.Type != QuorumPacketType.Ping)
                PacketReceived?.Invoke(packet.Type, packet.Zxid);
            peer.Receive(end.Link, packet);
            if (packet.Type == QuorumPacketType.Snapshot && peer.Outbox.Transfers.Exists(
                command => command.Kind == TransferKind.LoadSnapshot && ReferenceEquals(command.Link, end.Link)))
            {
                _received = end;
                end.Reception = new SnapshotReception(packet.Zxid) { ProgressAt = _cluster.Now };
                Watch(end, end.Reception);
            }

            rest = rest[packet.Length..];
        }

        byte[] kept = rest.ToArray();
        end.Received.Clear();
        kept.CopyTo(end.Received.GetSpan(Math.Max(1, kept.Length)));
        end.Received.Advance(kept.Length);
    }

    /// <summary>Closes the connection if the snapshot transfer stalls.</summary>
    private void Watch(PeerEnd end, SnapshotReception reception)
    {
        long limit = _cluster.Plan.Tick * 10_000L;
        Later(limit, () =>
        {
            if (end.HasEnded || reception.HasAll || !ReferenceEquals(end.Reception, reception))
                return;
            if (_cluster.Now - reception.ProgressAt < limit)
            {
                Watch(end, reception);
                return;
            }

            _cluster.Probes.Hit("snapshot-stopped-coming");
            End(end);
        });
    }

    private void Load(PeerEnd end, SnapshotReception reception)
    {
        if (end.HasEnded || end.Link.Close != LinkCloseReason.None || !ReferenceEquals(end.Reception, reception))
            return;
        reception.Load();
        RunIteration(replica => replica.Ensemble!.SnapshotLoaded(end.Link, reception.Identity));
    }

    private void Flush(PeerEnd end)
    {
        Send(end);
        if (end.Link is { Close: LinkCloseReason.TooSlow, Unsent: > 0 } && !end.HasEnded)
            _cluster.Probes.Hit("slow-learner-dropped");
        if (end.Link.Close != LinkCloseReason.None)
            End(end);
    }

    private void Send(PeerEnd end)
    {
        FrameBuffer output = end.Link.Output;
        if (output.Length > 0 && !end.HasEnded)
        {
            if (end.Transfer is null)
                _cluster.Rules.Packets.PacketsSent(this, end);
            else
                _cluster.Rules.Packets.TransferSent(this, end);
            _cluster.Network.Send(end.Other, output.WrittenSpan);
            if (end.Transfer is not null)
                end.Other.TransferArrivesAt = end.Other.LastArrival;
            ReportUnsent(end);
        }

        output.Clear();
    }

    /// <summary>
    /// Updates the count of a connection's unsent bytes. In a run with a memory budget, bytes count as unsent until they arrive, which
    /// simulates a tiny socket buffer. Snapshot and log transfers do not count, because the real server produces them only as fast as the
    /// socket accepts them.
    /// </summary>
    private void ReportUnsent(PeerEnd sender)
    {
        PeerEnd receiver = sender.Other;
        if (_cluster.Plan.Memory is not null && !sender.HasEnded)
            sender.Link.Unsent = receiver.Incoming.Sum(piece => piece.ArrivesAt > receiver.TransferArrivesAt ? piece.Bytes?.Length ?? 0 : 0);
    }

    /// <summary>Closes one end of a connection. The replica is notified later, because it may be in the middle of an iteration.</summary>
    private void End(PeerEnd end)
    {
        if (end.HasEnded)
            return;
        Forget(end);
        _cluster.Network.SendEnd(end.Other);
        Later(1, () => RunIteration(replica => replica.Ensemble!.Lost(end.Link)));
    }

    private void Forget(PeerEnd end)
    {
        end.HasEnded = true;
        end.Transfer?.Dispose();
        end.Transfer = null;
        end.Link.Output.Clear();
        if (end.Reception is { HasAll: false })
            end.Reception = null;
    }

    private void CarryOut(in NetworkCommand command)
    {
        if (command.Kind == NetworkCommandKind.Notify)
        {
            _cluster.Rules.Packets.VoteSent(this, command.Notification);
            _cluster.Network.Notify(this, command.Sid, command.Notification);
            return;
        }

        TryConnect(command.Sid, ++_connecting, 0, command.Kind == NetworkCommandKind.ConnectAsObserver);
    }

    /// <summary>Whether the given server is in this server's committed or last seen configuration.</summary>
    private bool Knows(long sid)
    {
        Membership membership = Replica!.Ensemble!.Membership;
        return membership.LastSeen.Find(sid) is not null || membership.Committed.Find(sid) is not null;
    }

    private void TryConnect(long sid, int attempt, int tries, bool asObserver)
    {
        const int Tries = 4;
        Later(2 * _cluster.Network.Latency(), () =>
        {
            if (attempt != _connecting)
                return;

            SimulatedServer leader = _cluster.Server(sid);
            if (leader.IsUp && _cluster.Network.ReachesQuorumPort(Sid, sid) && Knows(sid))
                _cluster.Network.Connect(this, leader, asObserver);
            else if (tries < Tries)
                Later(_cluster.Plan.Tick * 200L, () => TryConnect(sid, attempt, tries + 1, asObserver));
            else
                RunIteration(replica => replica.Ensemble!.LeaderUnreachable(sid));
        });
    }

    /// <summary>The directories of the snapshots and logs that are in use.</summary>
    public static string[] DataDirectories => [SnapshotFiles, LogFiles];

    public static IEnumerable<string> QuarantineDirectories =>
        from slot in Enumerable.Range(1, QuarantineLimit)
        from root in (string[])[Data, Log]
        select $"{root}/{Quarantine.Name}/{slot}/version-2";

    /// <summary>The faults that were injected into the server's data.</summary>
    public DiskCondition Condition { get; private set; } = new();

    /// <summary>Whether the server's data is lost or unusable and has not been resynchronized. Such a server has no vote.</summary>
    public bool HasLostData => Condition.IsWiped || Condition.IsSetAside;

    /// <summary>Whether the server has no data, and votes for a server with data only after it has heard all other voters.</summary>
    public bool AwaitsHistories => AutoCreates && Record.CurrentEpoch == 0 && Shadow.Durable == Zxid.Zero;

    /// <summary>Whether the server has stored its ensemble's identity durably.</summary>
    public bool KnowsIdentity => Store?.Commits.TryRead() is { } record && record.Id != Guid.Empty;

    public bool HasQuarantineSlot => new Quarantine(Disk, StorageOptions).Available > 0;

    /// <summary>Copies the disk. No write may be in flight.</summary>
    public DiskCopy CopyDisk()
    {
        _cluster.Probes.Hit("disk-copied");
        return new DiskCopy(Disk.Copy(), Shadow.Copy());
    }

    /// <summary>Gives the stopped server an empty disk.</summary>
    public void LoseDisk() => Exchange("disk-lost", new DiskCopy(new SimulatedDisk(), new ShadowLog()), new DiskCondition { IsWiped = !AutoCreates });

    /// <summary>Gives the stopped server an empty disk and allows it to vote, as the <c>initialize</c> file does.</summary>
    public void Initialize() => Exchange("disk-lost", new DiskCopy(new SimulatedDisk(), new ShadowLog()), new DiskCondition());

    /// <summary>Restores the stopped server's disk from a copy.</summary>
    public void SetBack(DiskCopy copy) => Exchange("disk-set-back", copy, new DiskCondition());

    /// <summary>Gives the stopped server a disk with committed transactions that its ensemble lacks.</summary>
    public void UseForeignDisk(DiskCopy copy) => Exchange("disk-foreign", copy, new DiskCondition { IsForeign = true });

    /// <summary>Empties the stopped server's quarantine folder, as an operator would.</summary>
    public void EmptyQuarantine()
    {
        foreach (string directory in QuarantineDirectories)
        {
            foreach (DiskEntry entry in Disk.List(directory))
                Disk.Delete($"{directory}/{entry.Name}");
            Disk.SyncDirectory(directory);
        }

        Condition.Quarantined.Clear();
    }

    /// <summary>Creates the <c>accept-data-loss</c> file on the stopped server, as an operator would.</summary>
    public void AcceptDataLoss() => Disk.Put($"{Data}/{Salvage.PermissionName}", []);

    private void Exchange(string probe, DiskCopy copy, DiskCondition condition)
    {
        _cluster.Probes.Hit(probe);
        (Disk, Shadow, Condition) = (copy.Disk, copy.Shadow, condition);
        _cluster.Trace.Add(_cluster.Now, Sid, "has another disk", Shadow.DurableCount);
        _cluster.Rules.DiskExchanged(this);
    }

    private void StartWithoutFiles(string reason, bool hasAcceptedLoss)
    {
        // The operator has accepted data loss, so the server has discarded the history that conflicted with its ensemble's. Its old files
        // must still be moved to the quarantine folder.
        if (hasAcceptedLoss && Condition.IsForeign)
            (Shadow, Condition) = (new ShadowLog(), new DiskCondition { IsSuspect = true });
        _cluster.Rules.StartedWithoutFiles(this, reason);
    }

    private void RegainVote()
    {
        if (!Condition.IsWiped)
            return;
        Condition.IsWiped = false;
        _cluster.Probes.Hit("vote-regained");
    }

    /// <summary>
    /// Writes the commit record (the file with the ensemble ID and a committed zxid) shortly after its content changes, as the real
    /// server does on a timer thread.
    /// </summary>
    private void RecordCommits(CommitRecord record)
    {
        if (!IsCurrent || record == _record)
            return;
        _record = record;
        if (!_isRecordDue)
            Later(RecordDelay, WriteRecord);
        _isRecordDue = true;
    }

    private void WriteRecord()
    {
        _isRecordDue = false;
        try
        {
            Store!.Commits.Write(_record, sync: (_record.Id, _record.Traits) != _synced);
            _synced = (_record.Id, _record.Traits);
        }
        catch (DiskSyncException failed)
        {
            // The real server would ignore this failure and stop when an fsync of its log fails too. The simulator injects only one fsync
            // failure, so stop the server here.
            DiskFailed(failed);
        }
        catch (DiskException)
        {
            _cluster.Probes.Hit("commit-record-torn");
        }
    }

    /// <summary>Stores dynamic configurations; null if reconfiguration is disabled.</summary>
    public IConfigurationStore? Configurations { get; private set; }

    // The role that the simulated operator configures for a server that is not a member.
    private QuorumRole RoleOfNonMember => _cluster.Plan.Script is not null || _random.NextBool(700) ? QuorumRole.Participant : QuorumRole.Observer;

    private ZabStart StartFrom(RecoveredMember member)
    {
        if (!_cluster.Plan.Reconfigures)
            return Store!.StartOf(member, _cluster.Configuration, null);

        DynamicConfigurationFiles files = new(Disk, ConfigurationFile);
        QuorumConfiguration? next = files.ReadNext();
        QuorumConfiguration members = ReadMembers(files) is { } known && IsUsableMemberList(known, next) ? known : WriteMembers();

        // Servers with odd ids simulate embedded servers, which use the member list in their data if it is newer than the configured one.
        string? file = Sid % 2 == 0 ? ConfigurationFile : null;
        EnsembleOptions options = new()
        {
            Own = ConfigurationFiles.FindOwn(members, next, Sid),
            Members = members,
            Proposed = next,
            Replaced = next is null ? null : files.ReadReplacedBy(next),
            ConfigurationFile = file,
        };
        Configurations = new ConfigurationFiles(files, Sid);
        QuorumConfiguration? proposed = ConfigurationFiles.ProposedOf(options, member.State);
        return Store!.StartOf(member, ConfigurationFiles.CommittedOf(options, proposed), proposed);
    }

    // A joining server can reuse its configuration files. Half of the time, the simulated operator writes a new member list anyway.
    private bool IsUsableMemberList(QuorumConfiguration known, QuorumConfiguration? next) =>
        known.Find(Sid) is not null || (ConfigurationFiles.FindOwn(known, next, Sid) is not null && _random.NextBool(500));

    private string DescribeMembers()
    {
        if (!_cluster.Plan.Reconfigures)
            return "";
        Membership known = Replica!.Ensemble!.Membership;
        return $", members {MemberList.Of(known.Committed)}{(known.Proposed is { } next ? $", next {MemberList.Of(next)}" : "")}";
    }

    /// <summary>Reads the member list as the real server does, but logs no warnings.</summary>
    private QuorumConfiguration? ReadMembers(DynamicConfigurationFiles files)
    {
        if (SmallFile.TryRead(Disk, ConfigurationFile) is not { } text)
            return null;

        IReadOnlyList<PropertyEntry> entries = JavaProperties.Parse(text);
        return entries.LastOrDefault(static entry => entry.Key == DynamicConfigurationFiles.Key) is { Value: { } path }
            ? files.ReadCommitted(path)
            : QuorumConfiguration.Parse(entries.Where(static entry => QuorumConfiguration.IsKey(entry.Key)));
    }

    /// <summary>
    /// Writes the member list that the documentation prescribes for a joining server: the current members plus the server itself.
    /// </summary>
    private QuorumConfiguration WriteMembers()
    {
        MemberList present = _cluster.Rules.Members.Present;
        List<QuorumMember> members = [.. present.Roles.Where(member => member.Key != Sid).Select(static member => SimulatedCluster.MemberOf(member.Key, member.Value))];
        if (present.RoleOf(Sid) is null)
            _cluster.Probes.Hit("stranger-started");
        members.Add(SimulatedCluster.MemberOf(Sid, present.RoleOf(Sid) ?? RoleOfNonMember));
        QuorumConfiguration written = new(members, 0);
        Disk.CreateDirectory(Path.GetDirectoryName(ConfigurationFile)!);
        Disk.Put(ConfigurationFile, Encoding.UTF8.GetBytes(written.ToFileText(withVersion: false) + "\n"));
        return written;
    }

    /// <summary>Called before the output of a loop iteration is executed.</summary>
    public Action<Replica>? IterationCompleted { get; set; }

    /// <summary>Called for each quorum packet except pings.</summary>
    public Action<QuorumPacketType, Zxid>? PacketReceived { get; set; }

    public DiskQueue DiskJobs => _diskJobs;

    /// <summary>The committed and the proposed member list, as they are on disk.</summary>
    public (QuorumConfiguration? Committed, QuorumConfiguration? Proposed) ReadConfigurations()
    {
        DynamicConfigurationFiles files = new(Disk, ConfigurationFile);
        return (ReadMembers(files), files.ReadNext());
    }

    /// <summary>Writes an entry to the log before the first start, as if an earlier server had left it there.</summary>
    public void Preload(Zxid zxid, byte[] entry)
    {
        LogBatch batch = new();
        batch.Add(zxid, entry);
        using (MemberStore store = Open())
        {
            store.Recover(_cluster.Plan.HistoryBytes);
            store.SaveEpochs(zxid.Epoch, zxid.Epoch);
            store.AppendAndFlush(batch);
        }

        Shadow.Add(new ShadowEntry(zxid, ShadowLog.HashOf(entry)));
        Shadow.Persist(zxid);
        _cluster.Rules.Proposals.Preload(zxid, entry);
    }
}
