using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage;

public sealed class PurgeTests : IDisposable
{
    private const int Old = 100;
    private const int AtOnce = 16;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Purge_keeps_only_a_few_files_open_at_a_time()
    {
        LinuxOnly.Require();
        using StorageEngine engine = OpenWithOldSnapshots();
        int max = 0;
        IReadOnlyList<string> gone = engine.Purge(_ => max = Math.Max(max, OpenAndDeleted()));
        Assert.Equal(Old, gone.Count);
        Assert.InRange(max, 1, AtOnce);
        Assert.Equal(0, OpenAndDeleted());
    }

    [Fact]
    public void Interrupted_purge_deletes_one_batch_and_leaves_the_rest_for_the_next_purge()
    {
        using StorageEngine engine = OpenWithOldSnapshots();
        string[] first = [.. engine.Purge(shouldAbandon: static () => true)];
        Assert.Equal(Enumerable.Range(1, AtOnce).Select(static zxid => $"snapshot.{zxid:x}"), first.Select(Path.GetFileName));
        Assert.All(first, static path => Assert.False(File.Exists(path)));
        Assert.Equal(Old - AtOnce, engine.Purge().Count);
    }

    [Fact]
    public void Truncation_stops_a_running_purge()
    {
        LinuxOnly.Require();
        using StorageEngine engine = OpenWithOldSnapshots();
        int pauses = 0;
        IReadOnlyList<string> gone = engine.Purge(_ =>
        {
            if (pauses++ == 0)
                Assert.NotNull(engine.Truncate(new Zxid(Old + 1)));
        });
        Assert.Equal(AtOnce, gone.Count);
    }

    /// <summary>On a full disk no new log may ever start, so the purge must delete the last obsolete log without waiting for one.</summary>
    [Fact]
    public void PurgeToNewest_keeps_only_the_files_needed_for_recovery_and_is_crash_safe()
    {
        SimulatedDisk whole = new();
        int operations;
        using (StorageEngine engine = OpenWithThreeSnapshots(whole))
        {
            operations = whole.Operations;
            Assert.Empty(engine.PurgeToNewest(shouldAbandon: static () => true));
            Assert.Equal(["snapshot.0", "snapshot.a", "log.1", "log.b"], engine.PurgeToNewest().Select(Path.GetFileName));
            Assert.Empty(engine.PurgeToNewest());
            Assert.Equal(engine.SnapshotBytes(), engine.BytesNeeded());
            operations = whole.Operations - operations;
            engine.AppendAndFlush(Entries.Batch(21, 5));
            Assert.InRange(engine.BytesNeeded() - engine.SnapshotBytes(), 5 * Entries.Session(21).Length, engine.LogBytes());
        }

        RequireLast(whole, 25);
        for (int crashAt = 1; crashAt <= operations; crashAt++)
        {
            SimulatedDisk disk = new();
            StorageEngine engine = OpenWithThreeSnapshots(disk);
            disk.CrashAt = disk.Operations + crashAt;
            Assert.Throws<SimulatedCrashException>(() => engine.PurgeToNewest());
            for (int round = 0; round < 20; round++)
                RequireLast(disk.AfterCrash(new Random(round), 0.5), 20);
        }
    }

    [Fact]
    public void PurgeToNewest_keeps_the_newest_intact_snapshot_if_a_later_one_is_damaged()
    {
        SimulatedDisk disk = new();
        using StorageEngine engine = OpenWithThreeSnapshots(disk);
        const string newest = "/data/version-2/snapshot.14";
        byte[] bytes = disk.Get(newest);
        bytes[40] ^= 1;
        disk.Put(newest, bytes);
        Assert.Equal(["snapshot.0", "log.1"], engine.PurgeToNewest().Select(Path.GetFileName));

        // A second purge must not read the snapshots again. BytesNeeded includes the log after the intact snapshot.
        Assert.Empty(engine.PurgeToNewest(shouldAbandon: static () => throw new InvalidOperationException("A snapshot is read again.")));
        Assert.InRange(engine.BytesNeeded() - engine.SnapshotBytes(), 10 * Entries.Session(11).Length, engine.LogBytes());
    }

    [Fact]
    public void PurgeToNewest_deletes_nothing_if_purging_is_disabled()
    {
        using StorageEngine engine = OpenWithThreeSnapshots(new SimulatedDisk(), keep: 0);
        Assert.Empty(engine.PurgeToNewest());
    }

    private static StorageOptions Simulated(int keep = 3) => new() { DataDirectory = "/data", PreAllocSizeKiB = 64, SnapRetainCount = keep };

    /// <summary>Opens an engine with snapshots at 0, 10 and 20, a log before each of the last two, and no open log.</summary>
    private static StorageEngine OpenWithThreeSnapshots(SimulatedDisk disk, int keep = 3)
    {
        StorageEngine engine = StorageEngine.Open(disk, Simulated(keep));
        Entries.WriteSnapshot(engine, 0);
        foreach (int zxid in (int[])[10, 20])
        {
            engine.AppendAndFlush(Entries.Batch(zxid - 9, 10));
            engine.Roll();
            Entries.WriteSnapshot(engine, zxid);
        }

        return engine;
    }

    private static void RequireLast(SimulatedDisk disk, long zxid)
    {
        using StorageEngine engine = StorageEngine.Open(disk, Simulated());
        Assert.Equal((new Zxid(20), new Zxid(zxid)), (engine.Recovery.Snapshot!.Value.Last, engine.Last));
    }

    /// <summary>The old snapshots are large enough to be deleted in steps, so a test can observe the pauses between the steps.</summary>
    private StorageEngine OpenWithOldSnapshots()
    {
        StorageEngine engine = StorageEngine.Open(PhysicalDisk.Instance, new StorageOptions { DataDirectory = _directory.Path, PreAllocSizeKiB = 64 });
        Entries.WriteSnapshot(engine, 0);
        engine.AppendAndFlush(Entries.Batch(1, Old + 3));
        for (int zxid = Old + 1; zxid <= Old + 3; zxid++)
            Entries.WriteSnapshot(engine, zxid);
        File.Delete(_directory.Combine("version-2/snapshot.0"));
        for (int zxid = 1; zxid <= Old; zxid++)
        {
            using FileStream file = File.Create(_directory.Combine($"version-2/snapshot.{zxid:x}"));
            file.SetLength(3 << 20);
        }

        return engine;
    }

    private int OpenAndDeleted() => Directory.EnumerateFiles("/proc/self/fd").Count(
        entry => new FileInfo(entry).LinkTarget is { } target && target.StartsWith(_directory.Path, StringComparison.Ordinal)
            && target.EndsWith(" (deleted)", StringComparison.Ordinal));
}
