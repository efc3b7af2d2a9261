using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage;
using Coordination.Server.Tree;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Backup;

/// <summary>Writes a history to a simulated disk. Transaction N creates <c>/N</c>, N seconds after <see cref="Start"/>.</summary>
internal sealed class TestHistory : IDisposable
{
    public static readonly DateTimeOffset Start = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly RecoveredState _state = new();

    public TestHistory(string? logDirectory = null, Func<TestHistory, HistoryPolicy>? policy = null)
    {
        Options = new StorageOptions { DataDirectory = "/data", DataLogDirectory = logDirectory, PreAllocSizeKiB = 4, History = policy?.Invoke(this) };
        Engine = StorageEngine.Open(Disk, Options);
        Snapshot();
    }

    public SimulatedDisk Disk { get; } = new();

    public StorageOptions Options { get; }

    public StorageEngine Engine { get; }

    public int Count { get; private set; }

    public DateTimeOffset Now => Start.AddSeconds(Count);

    /// <summary>The number of znodes that the transactions have created.</summary>
    public static int CountOf(RecoveredState state) => state.Tree.Count - new DataTree().Count;

    public TestHistory Write(int count, bool newEpoch = false)
    {
        for (int i = 0; i < count; i++)
        {
            Count++;
            Zxid zxid = newEpoch && i == 0 ? Zxid.Create(_state.LastZxid.Epoch + 1, 1) : _state.LastZxid.Next;
            Transaction transaction = new(
                new TransactionHeader(7, Count, zxid, Now.ToUnixTimeMilliseconds()),
                new CreateTransaction(OpCode.Create, $"/{Count}", [1], AclTable.OpenList, ephemeral: false, parentCversion: Count),
                null);
            _state.Replay(transaction);

            using FrameBuffer entry = new();
            JuteWriter writer = new(entry);
            TransactionCodec.Write(transaction with { Digest = _state.Tree.Digest }, ref writer);
            writer.Flush();
            LogBatch batch = new();
            Entries.Add(batch, zxid.Value, entry.WrittenSpan.ToArray());
            Engine.AppendAndFlush(batch);
        }

        return this;
    }

    public TestHistory Snapshot()
    {
        Engine.Roll();
        using SnapshotFileWriter file = Engine.BeginSnapshot(_state.LastZxid);
        new ReceivedState(_state).WriteTo(file);
        return this;
    }

    public PastState Load(RestorePoint point = default, IDisk? disk = null) =>
        RetainedHistory.Load(disk ?? Disk, Options, point, TestContext.Current.CancellationToken);

    public int CountAt(long zxid) => CountOf(Load(new RestorePoint(new Zxid(zxid))).State);

    public int CountAfter(double seconds) => CountOf(Load(new RestorePoint(Time: Start.AddSeconds(seconds))).State);

    public string SnapshotPath(long zxid) => Path.Combine(Options.SnapshotFiles, DataFileName.Snapshot(new Zxid(zxid)));

    public string LogPath(long zxid) => Path.Combine(Options.LogFiles, DataFileName.Log(new Zxid(zxid)));

    public void Damage(string path, int offset)
    {
        byte[] content = Disk.Get(path);
        content[offset] ^= 0x10;
        Disk.Put(path, content);
    }

    public void Dispose() => Engine.Dispose();
}
