using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Coordination.Simulation.Disk;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Standalone;

/// <summary>One process of a standalone server: the real replica, <see cref="CommitDelay"/> and storage on a simulated disk and clock.</summary>
internal sealed class StandaloneServer : IDisposable
{
    /// <summary>The longest fsync, in microseconds.</summary>
    public const int MaxSyncTime = 400;

    private readonly SimulatedCluster _cluster;
    private readonly RandomSource _random;
    private readonly MonotonicClock _clock;
    private readonly CommitDelay _delay;
    private readonly StorageEngine _storage;
    private readonly Replica _replica;
    private readonly Queue<LogBatch> _unsynced = [];
    private long _diskIdleAt;
    private bool _isUp = true;

    public StandaloneServer(SimulatedCluster cluster, SimulatedDisk disk, RandomSource random)
    {
        (_cluster, _random) = (cluster, random);
        _clock = new MonotonicClock(new SimulatedTime(cluster));
        _delay = new CommitDelay(_clock);
        _storage = StorageEngine.Open(disk, new StorageOptions { DataDirectory = "/data", PreAllocSizeKiB = 0, Random = random.ToRandom() });
        RecoveredState state = StateRebuild.Run(_storage.Recovery, out _);
        if (_storage.Recovery.Snapshot is null)
        {
            using SnapshotFileWriter file = _storage.BeginSnapshot(state.LastZxid);
            new ReceivedState(state).WriteTo(file);
        }

        Durable = Proposed = state.LastZxid;
        _replica = new Replica(new ReplicaOptions { TickMilliseconds = 2000, SessionIdSeedMilliseconds = _clock.Now.WallMilliseconds }, state);
    }

    /// <summary>The last transaction that is fsynced.</summary>
    public Zxid Durable { get; private set; }

    /// <summary>The last transaction that the replica has proposed.</summary>
    public Zxid Proposed { get; private set; }

    /// <summary>Whether <see cref="CommitDelay"/> is holding back a create.</summary>
    public bool IsDelaying => _delay.DueAt != long.MaxValue;

    /// <summary>Runs an action after some microseconds, unless the process has ended by then.</summary>
    public void Later(long microseconds, Action action) => _cluster.Events.Add(_cluster.Now + microseconds, new SimulatedEvent(EventKind.Call, null, () =>
    {
        if (_isUp)
            action();
    }));

    /// <summary>Passes an input to the replica and executes its effects.</summary>
    public void RunIteration(Action<Replica> input, bool isStopping = false)
    {
        _replica.BeginIteration(_clock.Now);
        input(_replica);
        _replica.CompleteIteration();
        ReplicaOutbox outbox = _replica.Outbox;
        if (outbox.Log.Entries is [.., var last])
            Proposed = last.Zxid;

        bool wasDelaying = IsDelaying;
        _delay.Apply(outbox.Log, outbox.JoinsQueue, isStopping);
        if (IsDelaying && !wasDelaying)
            Later((_delay.DueAt * 1000) - _cluster.Now, () => RunIteration(static _ => { }));
        if (wasDelaying && !IsDelaying)
            _cluster.Probes.Hit(outbox.Log.Entries.Count > 1 ? "scenario-fsync-shared" : "scenario-delay-expired");
        if (outbox.Log.Entries.Count > 0)
            Submit(outbox.Log);
        foreach (ClientLink link in outbox.Dirty)
            ((LockClient)link.Owner!).Receive();
        outbox.Clear();
    }

    /// <summary>Stops gracefully, after writing all proposed transactions to the log.</summary>
    public void Stop()
    {
        RunIteration(static _ => { }, isStopping: true);
        while (_unsynced.Count > 0)
            Sync();
        _storage.Close();
    }

    public void Dispose()
    {
        _isUp = false;
        _storage.Dispose();
    }

    private void Submit(LogBatch log)
    {
        LogBatch batch = new();
        for (int i = 0; i < log.Entries.Count; i++)
            batch.Add(log.Entries[i].Zxid, log[i]);
        _unsynced.Enqueue(batch);
        _diskIdleAt = Math.Max(_diskIdleAt, _cluster.Now) + _random.Between(20, _random.Of(100, MaxSyncTime));
        Later(_diskIdleAt - _cluster.Now, Sync);
    }

    private void Sync()
    {
        LogBatch batch = _unsynced.Dequeue();
        using FrameBuffer bytes = batch.Bytes;
        Zxid last = Durable;
        foreach (LogEntrySpan entry in batch.Entries)
            last = entry.Zxid == last.Next ? entry.Zxid : throw new ViolationException("Z8", $"the log continues with {entry.Zxid} after {last}");
        _storage.AppendAndFlush(batch);
        Durable = last;
        _cluster.Mix((ulong)last.Value);
        RunIteration(replica => replica.LogPersisted(last));
    }

    private sealed class SimulatedTime(SimulatedCluster cluster) : TimeProvider
    {
        public override long TimestampFrequency => 1_000_000;

        public override long GetTimestamp() => cluster.Now;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(SimulatedCluster.Epoch + (cluster.Now / 1000));
    }
}
