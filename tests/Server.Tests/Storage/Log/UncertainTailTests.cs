using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage.Disk;

namespace Coordination.Server.Tests.Storage.Log;

/// <summary>
/// After a failed fsync, a restarted server can read data that is only in the page cache. Whatever it recovers must then survive a power
/// loss.
/// </summary>
public sealed class UncertainTailTests
{
    private static StorageOptions Options => new() { DataDirectory = "/data", PreAllocSizeKiB = 64, Random = new Random(1) };

    [Fact]
    public void Entries_recovered_after_a_failed_fsync_survive_a_power_loss()
    {
        SimulatedDisk whole = new();
        Assert.Equal(46, Write(whole));
        int uncertain = 0;
        for (int failAt = 1; failAt <= whole.Syncs; failAt++)
        {
            SimulatedDisk disk = new() { FailSyncAt = failAt };
            long acknowledged = 0;
            Assert.Throws<DiskSyncException>(() => Write(disk, last => acknowledged = last));
            disk.ProcessEnded();
            Zxid found;
            using (StorageEngine engine = StorageEngine.Open(disk, Options))
                found = engine.Recovery.Last;
            uncertain += found.Value > acknowledged ? 1 : 0;

            foreach (double survival in (double[])[0, 0.5])
            {
                using StorageEngine after = StorageEngine.Open(disk.AfterCrash(new Random(failAt), survival), Options);
                Assert.True(after.Recovery.Last >= found, $"sync {failAt}: {found} was found, {after.Recovery.Last} is left");
            }
        }

        Assert.True(uncertain > 3, $"{uncertain} starts found more than was acknowledged");
    }

    [Fact]
    public void Recovery_rewrites_only_the_part_of_a_long_log_that_may_not_have_been_fsynced()
    {
        SimulatedDisk disk = new();
        using (StorageEngine engine = StorageEngine.Open(disk, Options))
        {
            Entries.WriteSnapshot(engine, 0);
            for (int i = 0; i < 40; i++)
                engine.AppendAndFlush(Entries.Batch((i * 2) + 1, 2, static zxid => Entries.Data(zxid, 50_000)));
        }

        string log = Assert.Single(disk.List("/data/version-2"), static entry => entry.Name.StartsWith("log.", StringComparison.Ordinal)).Name;
        using IDiskFile file = disk.Open($"/data/version-2/{log}", DiskOpenMode.ReadWrite);
        Assert.Equal(LogTail.MaxUnsyncedBytes, UncertainTail.WriteAgain(file, LogTail.FindDataEnd(file, 0) - 50_100));
        Assert.Equal(3_000_000, UncertainTail.WriteAgain(file, LogTail.FindDataEnd(file, 0) - 3_000_000));
    }

    /// <summary>
    /// An Apache server rolls its log before it fsyncs the previous one, and does not fsync most snapshots. If it is killed, it leaves
    /// files that are readable but not durable.
    /// </summary>
    [Theory]
    [InlineData("log.1")]
    [InlineData("log.6")]
    [InlineData("snapshot.0")]
    public void Recovery_fsyncs_every_file_that_it_reads_so_that_the_recovered_state_survives_a_power_loss(string name)
    {
        SimulatedDisk disk = new();
        using (StorageEngine engine = StorageEngine.Open(disk, Options))
        {
            Entries.WriteSnapshot(engine, 0);
            engine.AppendAndFlush(Entries.Batch(1, 5, static zxid => Entries.Data(zxid, 700)));
            engine.Roll();
            engine.AppendAndFlush(Entries.Batch(6, 3, static zxid => Entries.Data(zxid, 700)));
            engine.Close();
        }

        string path = $"/data/version-2/{name}";
        byte[] whole = disk.Get(path);
        int durable = whole.Length * 2 / 3;
        disk.Put(path, whole[..durable]);
        using (IDiskFile file = disk.Open(path, DiskOpenMode.ReadWrite))
            file.Write(whole.AsSpan(durable), durable);

        using (StorageEngine engine = StorageEngine.Open(disk, Options))
            Assert.Equal(new Zxid(8), engine.Recovery.Last);
        using StorageEngine after = StorageEngine.Open(disk.AfterCrash(new Random(1), 0), Options);
        Assert.Equal(new Zxid(8), after.Recovery.Last);
    }

    [Fact]
    public void Recovery_fsyncs_older_logs_even_if_they_are_read_only()
    {
        SimulatedDisk disk = new();
        using (StorageEngine engine = StorageEngine.Open(disk, Options))
        {
            Entries.WriteSnapshot(engine, 0);
            for (int i = 0; i < 3; i++)
            {
                engine.AppendAndFlush(Entries.Batch((i * 5) + 1, 5, static zxid => Entries.Data(zxid, 700)));
                engine.Roll();
            }

            engine.Close();
        }

        // The end of the first log is readable but not durable.
        string oldest = Path.Combine(Options.LogFiles, "log.1");
        byte[] whole = disk.Get(oldest);
        disk.Put(oldest, whole[..1000]);
        using (IDiskFile file = disk.Open(oldest, DiskOpenMode.ReadWrite))
            file.Write(whole.AsSpan(1000), 1000);
        string[] older = [oldest, Path.Combine(Options.LogFiles, "log.6")];

        int before = disk.Syncs;
        using (StorageEngine engine = StorageEngine.Open(new GuardedDisk(disk, older.Contains), Options))
        {
            Assert.Equal(new Zxid(15), engine.Recovery.Last);
            Assert.Equal(2, engine.Recovery.Notes.Count(static note => note.Contains("is not writable", StringComparison.Ordinal)));
        }

        Assert.Equal(whole, disk.DurableContent(oldest));

        // If any fsync fails, the start must fail rather than serve data that could be lost.
        for (int count = disk.Syncs - before; count > 0; count--)
        {
            SimulatedDisk failing = disk.Copy();
            failing.FailSyncAt = count;
            Assert.Throws<DiskSyncException>(() => StorageEngine.Open(new GuardedDisk(failing, older.Contains), Options));
        }

        string newest = Path.Combine(Options.LogFiles, "log.b");
        DiskException denied = Assert.Throws<DiskException>(() => StorageEngine.Open(new GuardedDisk(disk.Copy(), path => path == newest), Options));
        Assert.Contains(newest, denied.Message, StringComparison.Ordinal);
    }

    private static long Write(SimulatedDisk disk, Action<long>? acknowledged = null)
    {
        long last = 0;
        for (int start = 0; start < 2; start++)
        {
            using StorageEngine engine = StorageEngine.Open(disk, Options);
            if (engine.Recovery.Snapshot is null)
                Entries.WriteSnapshot(engine, 0);
            foreach (int count in (int[])[1, 3, 12, 7])
            {
                engine.AppendAndFlush(Entries.Batch(last + 1, count, static zxid => Entries.Data(zxid, 300 + (int)(zxid * 13 % 900))));
                last += count;
                acknowledged?.Invoke(last);
            }
        }

        return last;
    }
}
