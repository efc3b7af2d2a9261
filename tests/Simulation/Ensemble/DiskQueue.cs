using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Storage;
using Coordination.Simulation.Disk;

namespace Coordination.Simulation.Ensemble;

/// <summary>A disk job: either log entries to append, or a command such as a truncation.</summary>
internal sealed class DiskJob
{
    /// <summary>The entries to append; null if the job is a command.</summary>
    public LogBatch? Entries { get; init; }

    public DiskCommand Command { get; init; }

    public RecoveredState? Received { get; init; }

    /// <summary>Whether the tree must be rebuilt, because it contains transactions that the truncation removes.</summary>
    public bool MustRebuild { get; init; }

    /// <summary>The tree that was rebuilt after a truncation.</summary>
    public RecoveredState? Rebuilt { get; set; }

    public bool IsDone { get; set; }
}

/// <summary>
/// A server's queue of disk jobs. Like the real log thread, it runs all waiting jobs in order as one batch. A batch changes the disk only
/// when its simulated duration has elapsed. A crash before then applies only some of its operations.
/// </summary>
internal sealed class DiskQueue(SimulatedServer server, SimulatedCluster cluster, RandomSource random)
{
    private readonly Queue<DiskJob> _completed = new();
    private List<DiskJob> _waiting = [];
    private List<DiskJob> _running = [];
    private long _busyUntil;
    private long _runningUntil;
    private long _number;
    private bool _isRunning;

    /// <summary>Whether the machine loses power during the next batch.</summary>
    public bool IsPowerLossScheduled { get; set; }

    /// <summary>Whether the disk is stalled: no job completes, not even one that has started.</summary>
    public bool IsHeld
    {
        get;
        set
        {
            field = value;
            _waiting.InsertRange(0, _running);
            _running.Clear();
            _isRunning = false;
            if (_waiting.Count > 0)
                BeginNext();
        }
    }

    /// <summary>The microseconds that are added to every batch.</summary>
    public long ExtraLatency { get; set; }

    /// <summary>The earliest time at which a new job can start.</summary>
    public long BusyUntil => Math.Max(_busyUntil, _isRunning ? _runningUntil : 0);

    public bool IsIdle => !_isRunning && _waiting.Count == 0;

    /// <summary>
    /// Whether the disk is idle and all completed jobs have been reported. Only then may the server's event loop call fsync itself.
    /// </summary>
    public bool IsQuiet => IsIdle && _completed.Count == 0;

    public void Submit(DiskJob job)
    {
        _waiting.Add(job);
        if (!_isRunning)
            BeginNext();
    }

    /// <summary>Completes the oldest job while the disk is stalled.</summary>
    public void CompleteOldest()
    {
        _running.Add(_waiting[0]);
        _waiting.RemoveAt(0);
        _isRunning = true;
        Done(++_number);
    }

    public void Delay(long microseconds) => _busyUntil = cluster.Now + microseconds;

    /// <summary>Applies the running batch once its duration has elapsed, and reports each completed job to the server.</summary>
    public void Done(long number)
    {
        if (number != _number || !_isRunning)
            return;

        Run(_running, hasCompletions: true);
        _isRunning = false;
        _running.Clear();
        while (_completed.TryDequeue(out DiskJob? job))
            server.ReportDiskJob(job);
        if (!_isRunning && _waiting.Count > 0)
            BeginNext();
    }

    /// <summary>Crashes partway through the running batch. Returns whether an fsync failed before the crash.</summary>
    public bool BreakOff(int operations)
    {
        if (!_isRunning)
            return false;

        server.Disk.CrashAt = server.Disk.Operations + 1 + operations;
        try
        {
            Run(_running, hasCompletions: false);
        }
        catch (SimulatedCrashException)
        {
            cluster.Probes.Hit("crash-in-disk-operation");
        }
        catch (DiskException)
        {
            cluster.Probes.Hit("sync-failed-at-the-end");
            return true;
        }

        return false;
    }

    public void Clear()
    {
        _waiting.Clear();
        _running.Clear();
        _completed.Clear();
        _isRunning = false;
        _busyUntil = 0;
        IsPowerLossScheduled = false;
        _number++;
    }

    private void BeginNext()
    {
        if (IsHeld)
            return;

        (_waiting, _running) = (_running, _waiting);
        _isRunning = true;
        long duration = ExtraLatency + (cluster.Plan.SyncLatency / 2) + random.Exponential(cluster.Plan.SyncLatency);
        _runningUntil = Math.Max(cluster.Now, _busyUntil) + duration;
        cluster.Events.Add(_runningUntil, new SimulatedEvent(EventKind.DiskDone, server, null, ++_number));
        if (!IsPowerLossScheduled)
            return;

        // Schedule the power loss without naming the server in the event. Otherwise, it would be deferred while the server is paused.
        IsPowerLossScheduled = false;
        int incarnation = server.Incarnation;
        Action stop = () =>
        {
            if (incarnation == server.Incarnation)
                cluster.Faults.ExecutePowerLoss(server);
        };
        cluster.Events.Add(cluster.Now + random.Below((int)duration), new SimulatedEvent(EventKind.Call, null, stop));
    }

    private void Run(List<DiskJob> jobs, bool hasCompletions)
    {
        for (int i = 0; i < jobs.Count; i++)
        {
            DiskJob job = jobs[i];
            if (job.Entries is null)
                Execute(job, hasCompletions);
            else
                i = Append(jobs, i, hasCompletions);
            if (hasCompletions)
                _completed.Enqueue(jobs[i]);
        }
    }

    /// <summary>Appends the entries of consecutive jobs with one fsync.</summary>
    private int Append(List<DiskJob> jobs, int at, bool hasCompletions)
    {
        LogBatch batch = jobs[at].Entries!;
        int last = at;
        while (last + 1 < jobs.Count && jobs[last + 1].Entries is { } more)
        {
            for (int i = 0; i < more.Entries.Count; i++)
                batch.Add(more.Entries[i].Zxid, more[i]);
            last++;
        }

        server.Store!.AppendAndFlush(batch);
        if (hasCompletions)
            cluster.Rules.Persisted(server, batch.Entries[^1].Zxid);
        RollIfDue();
        return last;
    }

    private void RollIfDue()
    {
        if (!server.Store!.IsSnapshotDue)
            return;
        server.Store.Roll();
        server.Later(1, server.BeginSnapshot);
    }

    private void Execute(DiskJob job, bool hasCompletions)
    {
        DiskCommand command = job.Command;
        switch (command.Kind)
        {
            case DiskCommandKind.SaveEpochs:
                server.Store!.SaveEpochs(command.AcceptedEpoch, command.CurrentEpoch);
                if (hasCompletions)
                    cluster.Rules.EpochsSaved(server);
                break;
            case DiskCommandKind.Truncate:
                job.IsDone = server.Store!.TryTruncate(command.Zxid, job.MustRebuild, out RecoveredState? rebuilt);
                job.Rebuilt = rebuilt;
                cluster.Probes.Hit(job.IsDone ? "log-cut" : "log-cut-failed");
                if (hasCompletions && job.IsDone)
                    cluster.Rules.Truncated(server, command.Zxid);
                break;
            case DiskCommandKind.KeepProposed:
                server.Configurations?.KeepProposed(command.Configuration!);
                break;
            case DiskCommandKind.KeepCommitted:
                server.Configurations?.KeepCommitted(command.Configuration!);
                break;
            case DiskCommandKind.ForgetProposed:
                server.Configurations?.ForgetProposed();
                break;
            case DiskCommandKind.Suspect:
                server.Store!.MarkUnusable(command.Reason!);
                break;
            default:
                Install(job);
                if (hasCompletions)
                    cluster.Rules.Installed(server, command.Zxid);
                break;
        }
    }

    private void Install(DiskJob job)
    {
        LogBatch entries = job.Command.Entries!;
        for (int i = 0; i < entries.Entries.Count; i++)
            job.Received!.Replay(entries[i]);
        if (job.Received!.LastZxid != job.Command.Zxid)
            throw new ViolationException("Z10", $"{server}: a snapshot and its following entries end at {job.Received.LastZxid}, not at {job.Command.Zxid}");
        server.Store!.Install(job.Received);
        cluster.Probes.Hit("snapshot-installed");
    }
}
