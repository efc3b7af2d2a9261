using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage;

public sealed class HistoryFilesTests
{
    private static StorageOptions Options => new()
    {
        DataDirectory = "/data",
        PreAllocSizeKiB = 64,
        SnapRetainCount = 3,
        Random = new Random(1),
    };

    [Fact]
    public void History_that_spans_several_log_files_is_located_and_read_in_batches()
    {
        using StorageEngine engine = Reopened(Logged(Epoch(1, 60), rollEvery: 7));
        for (int after = 0; after < 60; after++)
        {
            // Counter 0 has no entry, so the history starts at the empty first snapshot.
            Zxid start = after == 0 ? Zxid.Zero : Zxid.Create(1, (uint)after);
            Assert.Equal(start, engine.LocateHistory(Zxid.Create(1, (uint)after), Zxid.Create(1, 60)));
            Assert.Equal(Epoch(1, 60).Skip(after), ReadAll(engine, start, Zxid.Create(1, 60), bytes: 100));
            Assert.Equal(Epoch(1, 50).Skip(after), ReadAll(engine, start, Zxid.Create(1, 50), bytes: 1 << 20));
        }
    }

    [Fact]
    public void LocateHistory_returns_the_preceding_entry_for_an_unknown_zxid()
    {
        using StorageEngine engine = Reopened(Logged([.. Epoch(2, 9), .. Epoch(5, 9)], rollEvery: 4));

        // The engine trusts that no entries are missing between two epochs only if this process wrote the later epoch's first entry.
        engine.AppendAndFlush(Batch(Epoch(7, 5)));
        var last = Zxid.Create(7, 5);
        Assert.Equal(Zxid.Create(5, 9), engine.LocateHistory(Zxid.Create(5, 40), last));
        Assert.Equal(Zxid.Create(5, 9), engine.LocateHistory(Zxid.Create(6, 3), last));
        Assert.Equal(Zxid.Create(7, 5), engine.LocateHistory(Zxid.Create(7, 9), last));
        Assert.Equal(Zxid.Create(5, 8), engine.LocateHistory(Zxid.Create(5, 8), last));
    }

    /// <summary>
    /// An Apache server leaves a gap in its logs when it receives a snapshot, and zxids cannot reveal a gap between epochs.
    /// </summary>
    [Fact]
    public void LocateHistory_does_not_cross_an_epoch_boundary_that_is_older_than_the_startup_snapshot()
    {
        SimulatedDisk disk = Logged([.. Epoch(1, 20), .. Epoch(2, 20)], rollEvery: 8, snapshotAt: Zxid.Create(2, 10));
        using StorageEngine engine = StorageEngine.Open(disk, Options);
        Assert.Equal(Zxid.Create(2, 10), engine.Trusted);
        Assert.Null(engine.LocateHistory(Zxid.Create(1, 15), Zxid.Create(2, 20)));
        Assert.Null(engine.LocateHistory(Zxid.Create(1, 20), Zxid.Create(2, 20)));
        Assert.Equal(Zxid.Create(2, 1), engine.LocateHistory(Zxid.Create(2, 1), Zxid.Create(2, 20)));

        // Entries that this process wrote are known to be contiguous.
        engine.AppendAndFlush(Batch(Epoch(3, 4)));
        Assert.Equal(Zxid.Create(2, 5), engine.LocateHistory(Zxid.Create(2, 5), Zxid.Create(3, 4)));
    }

    [Fact]
    public void LocateHistory_returns_null_if_the_entries_to_send_exceed_a_fraction_of_the_snapshot_size()
    {
        SimulatedDisk disk = Logged([], rollEvery: 100);
        using StorageEngine engine = StorageEngine.Open(disk, Options);
        engine.AppendAndFlush(Entries.Batch(1, 40, zxid => Entries.Data(zxid, 10_000)));
        Assert.Null(engine.LocateHistory(new Zxid(1), new Zxid(40)));
        Assert.Equal(new Zxid(20), engine.LocateHistory(new Zxid(20), new Zxid(40)));

        using (SnapshotFileWriter writer = engine.BeginSnapshot(new Zxid(40)))
        {
            for (int i = 0; i < 20; i++)
                writer.Append(new byte[100_000]);
            writer.Complete(Zxid.Zero, 0);
        }

        Assert.Equal(new Zxid(1), engine.LocateHistory(new Zxid(1), new Zxid(40)));
        engine.Dispose();
        using StorageEngine never = StorageEngine.Open(Logged(Epoch(1, 5), rollEvery: 9), Options with { SnapshotSizeFactor = -1 });
        Assert.Null(never.LocateHistory(Zxid.Create(1, 1), Zxid.Create(1, 5)));
    }

    [Fact]
    public void History_reader_keeps_working_while_the_log_is_appended_to_rolled_and_purged()
    {
        using StorageEngine engine = StorageEngine.Open(Logged([], rollEvery: 100), Options);
        engine.AppendAndFlush(Entries.Batch(1, 20));
        engine.Roll();
        engine.AppendAndFlush(Entries.Batch(21, 20));
        using HistoryReader reader = engine.OpenHistory(new Zxid(5), new Zxid(40));
        LogBatch batch = new();
        Assert.True(reader.Read(batch, 1));
        for (int zxid = 41; zxid < 241; zxid += 20)
        {
            engine.Roll();
            engine.AppendAndFlush(Entries.Batch(zxid, 20));
            Entries.WriteSnapshot(engine, zxid);
            Assert.DoesNotContain(engine.Purge(), path => DataFileName.LooksLikeLog(Path.GetFileName(path)));
            _ = reader.Read(batch, 1);
        }

        while (reader.Read(batch, 300))
        {
        }

        Assert.Equal(Enumerable.Range(6, 35), batch.Entries.Select(entry => (int)entry.Zxid.Value));
        reader.Dispose();
        Assert.Contains(engine.Purge(), path => Path.GetFileName(path) == "log.1");
    }

    /// <summary>A later epoch may start right after the purged logs, so the remaining files do not reveal the gap.</summary>
    [Fact]
    public void History_cannot_be_located_or_read_across_purged_logs()
    {
        using StorageEngine engine = StorageEngine.Open(Logged([], rollEvery: 100), Options with { SnapRetainCount = 1 });
        engine.AppendAndFlush(Batch(Epoch(1, 5)));
        var last = Zxid.Create(3, 5);
        foreach (int epoch in (int[])[2, 3])
        {
            engine.Roll();
            engine.AppendAndFlush(Batch(Epoch(epoch, 5)));
            Entries.WriteSnapshot(engine, Zxid.Create(epoch, 5).Value);
        }

        // The purge happens between locating the history and opening it.
        Assert.Equal(Zxid.Zero, engine.LocateHistory(Zxid.Zero, last));
        Assert.NotEmpty(engine.Purge());
        using (HistoryReader reader = engine.OpenHistory(Zxid.Zero, last))
            Assert.Throws<HistoryPurgedException>(() => reader.Read(new LogBatch(), 100));
        Assert.Null(engine.LocateHistory(Zxid.Zero, last));
        Assert.Null(engine.LocateHistory(Zxid.Create(1, 5), last));
        Assert.Equal(Zxid.Create(3, 2), engine.LocateHistory(Zxid.Create(3, 2), last));
    }

    [Fact]
    public void Logs_held_by_the_slowest_history_reader_are_purged_when_MaxPinnedLogBytes_is_exceeded()
    {
        long file = new LogLengths().OfOne();
        using StorageEngine engine = StorageEngine.Open(Logged([], rollEvery: 100), Options with { MaxPinnedLogBytes = 3 * file });
        using HistoryReader last = engine.OpenHistory(new Zxid(1), new Zxid(20));
        HistoryReader? middle = null;
        for (int zxid = 1; zxid < 201; zxid += 20)
        {
            engine.AppendAndFlush(Entries.Batch(zxid, 20));
            engine.Roll();
            Entries.WriteSnapshot(engine, zxid + 19);
            if (zxid == 101)
                middle = engine.OpenHistory(new Zxid(105), new Zxid(120));
        }

        // The oldest retained snapshot (zxid 160) needs the log from zxid 141. MaxPinnedLogBytes allows three more, from zxid 81.
        engine.Purge();
        Assert.Throws<HistoryPurgedException>(() => last.Read(new LogBatch(), 100));
        Assert.True(middle!.Read(new LogBatch(), 100));
        Assert.Equal(new Zxid(120), engine.LocateHistory(new Zxid(120), new Zxid(200)));
        Assert.Null(engine.LocateHistory(new Zxid(50), new Zxid(200)));
        using (HistoryReader behind = engine.OpenHistory(new Zxid(105), new Zxid(200)))
        {
            LogBatch batch = new();
            while (behind.Read(batch, 100))
            {
            }

            Assert.Equal(95, batch.Entries.Count);
        }

        middle.Dispose();
        engine.Purge();
        Assert.Null(engine.LocateHistory(new Zxid(120), new Zxid(200)));
        Assert.Equal(new Zxid(150), engine.LocateHistory(new Zxid(150), new Zxid(200)));
    }

    /// <summary>There are ten logs of 100 bytes each, and the snapshots need the last three.</summary>
    [Theory]
    [InlineData(299, 1000, 7)]
    [InlineData(300, 1000, 6)]
    [InlineData(500, 1000, 4)]
    [InlineData(500, 199, 6)]
    [InlineData(5000, 1000, 0)]
    [InlineData(5000, 0, 7)]
    public void Logs_for_lagging_members_are_kept_if_they_are_cheaper_to_send_than_a_snapshot_and_fit_on_disk(
        long cheap, long space, int kept)
    {
        (Zxid First, long Length)[] logs = [.. Enumerable.Range(0, 10).Select(static i => (new Zxid((10 * i) + 1), 100L))];
        Assert.Equal(kept, Retention.KeepForLagging(logs, firstKept: 7, cheap, space));
    }

    [Fact]
    public void Logs_for_lagging_members_are_kept_until_disk_space_is_low()
    {
        using StorageEngine engine = StorageEngine.Open(Logged([], rollEvery: 100), Options with { MaxLaggingLogBytes = 1 << 20 });
        for (int zxid = 1; zxid < 201; zxid += 20)
        {
            engine.AppendAndFlush(Entries.Batch(zxid, 20));
            engine.Roll();
            Entries.WriteSnapshot(engine, zxid + 19);
            Assert.DoesNotContain(engine.Purge(), static path => DataFileName.LooksLikeLog(Path.GetFileName(path)));
        }

        Assert.Equal(new Zxid(1), engine.LocateHistory(new Zxid(1), new Zxid(200)));
        Assert.Contains(engine.Purge(forLagging: false), static path => Path.GetFileName(path) == "log.1");
        Assert.Null(engine.LocateHistory(new Zxid(1), new Zxid(200)));
        Assert.Equal(new Zxid(150), engine.LocateHistory(new Zxid(150), new Zxid(200)));
    }

    [Fact]
    public void Purge_for_low_disk_space_deletes_obsolete_logs_except_those_that_are_being_read()
    {
        using StorageEngine engine = StorageEngine.Open(Logged([], rollEvery: 100), Options);
        for (int zxid = 1; zxid < 101; zxid += 20)
        {
            engine.AppendAndFlush(Entries.Batch(zxid, 20));
            engine.Roll();
        }

        Entries.WriteSnapshot(engine, 100);
        using (HistoryReader reader = engine.OpenHistory(new Zxid(70), new Zxid(100)))
        {
            Assert.Equal(["snapshot.0", "log.1", "log.15", "log.29"], engine.PurgeToNewest().Select(Path.GetFileName));
            LogBatch batch = new();
            while (reader.Read(batch, 100))
            {
            }

            Assert.Equal(30, batch.Entries.Count);
        }

        Assert.Equal(["log.3d", "log.51"], engine.PurgeToNewest().Select(Path.GetFileName));
        Assert.Equal(new Zxid(100), engine.Trusted);
        engine.AppendAndFlush(Batch(Epoch(3, 4)));
        Assert.Equal(new Zxid(100), engine.LocateHistory(new Zxid(100), Zxid.Create(3, 4)));
        Assert.Null(engine.LocateHistory(new Zxid(99), Zxid.Create(3, 4)));
    }

    [Fact]
    public void Truncation_invalidates_open_history_readers()
    {
        using StorageEngine engine = StorageEngine.Open(Logged([], rollEvery: 100), Options);
        engine.AppendAndFlush(Entries.Batch(1, 40));
        using HistoryReader reader = engine.OpenHistory(new Zxid(5), new Zxid(40));
        Assert.True(reader.Read(new LogBatch(), 1));
        Assert.NotNull(engine.Truncate(new Zxid(20)));
        Assert.Throws<HistoryPurgedException>(() => reader.Read(new LogBatch(), 1));

        engine.AppendAndFlush(Batch(Epoch(4, 3)));
        Assert.Equal(new Zxid(20), engine.LocateHistory(new Zxid(33), Zxid.Create(4, 3)));
    }

    [Fact]
    public void LocateHistory_returns_null_if_the_range_includes_a_damaged_log()
    {
        SimulatedDisk disk = Logged(Epoch(1, 30), rollEvery: 10);
        using StorageEngine engine = StorageEngine.Open(disk, Options);
        string path = Path.Combine(Options.LogFiles, DataFileName.Log(Zxid.Create(1, 11)));
        byte[] bytes = disk.Get(path);
        bytes[200] ^= 1;
        disk.Put(path, bytes);
        Assert.Null(engine.LocateHistory(Zxid.Create(1, 5), Zxid.Create(1, 30)));
        using HistoryReader reader = engine.OpenHistory(Zxid.Create(1, 5), Zxid.Create(1, 30));
        Assert.Throws<HistoryPurgedException>(() => reader.Read(new LogBatch(), 1 << 20));
        Assert.Equal(Zxid.Create(1, 21), engine.LocateHistory(Zxid.Create(1, 21), Zxid.Create(1, 30)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_epoch_does_not_hide_the_entries_after_a_damaged_record(bool looksLikePadding)
    {
        SimulatedDisk disk = Logged([.. Epoch(1, 20), .. Epoch(2, 10)], rollEvery: 10);
        using StorageEngine engine = StorageEngine.Open(disk, Options);
        string path = Path.Combine(Options.LogFiles, DataFileName.Log(Zxid.Create(1, 11)));
        byte[] bytes = disk.Get(path);
        if (looksLikePadding)
            bytes.AsSpan(FileHeader.Length, LogRecord.PrefixLength).Clear();
        else
            bytes[200] ^= 1;
        disk.Put(path, bytes);
        Assert.Null(engine.LocateHistory(Zxid.Create(1, 5), Zxid.Create(2, 10)));
        Assert.Null(engine.LocateHistory(Zxid.Create(1, 20), Zxid.Create(2, 10)));
        using HistoryReader reader = engine.OpenHistory(Zxid.Create(1, 5), Zxid.Create(2, 10));
        Assert.Throws<HistoryPurgedException>(() => reader.Read(new LogBatch(), 1 << 20));
    }

    private static Zxid[] Epoch(int epoch, int count) => [.. Enumerable.Range(1, count).Select(counter => Zxid.Create(epoch, (uint)counter))];

    private static LogBatch Batch(IEnumerable<Zxid> zxids)
    {
        LogBatch batch = new();
        foreach (Zxid zxid in zxids)
            batch.Add(zxid, Entries.Session(zxid.Value));
        return batch;
    }

    private static SimulatedDisk Logged(Zxid[] zxids, int rollEvery, Zxid snapshotAt = default)
    {
        SimulatedDisk disk = new();
        using StorageEngine engine = StorageEngine.Open(disk, Options);
        Entries.WriteSnapshot(engine, 0);
        foreach (Zxid[] chunk in zxids.Chunk(rollEvery))
        {
            engine.AppendAndFlush(Batch(chunk));
            engine.Roll();
        }

        if (snapshotAt != Zxid.Zero)
            Entries.WriteSnapshot(engine, snapshotAt.Value);
        return disk;
    }

    private static StorageEngine Reopened(SimulatedDisk disk)
    {
        StorageEngine engine = StorageEngine.Open(disk, Options);
        Assert.Equal(Zxid.Zero, engine.Trusted);
        return engine;
    }

    private static List<Zxid> ReadAll(StorageEngine engine, Zxid after, Zxid upTo, int bytes)
    {
        using HistoryReader reader = engine.OpenHistory(after, upTo);
        List<Zxid> zxids = [];
        LogBatch batch = new();
        bool more = after < upTo;
        while (more)
        {
            batch.Clear();
            more = reader.Read(batch, bytes);
            Assert.NotEmpty(batch.Entries);
            for (int i = 0; i < batch.Entries.Count; i++)
            {
                Assert.True(batch[i].SequenceEqual(Entries.Session(batch.Entries[i].Zxid.Value)));
                zxids.Add(batch.Entries[i].Zxid);
            }
        }

        return zxids;
    }

    private sealed class LogLengths
    {
        public long OfOne()
        {
            using StorageEngine engine = StorageEngine.Open(Logged([], rollEvery: 100), Options);
            engine.AppendAndFlush(Entries.Batch(1, 20));
            engine.Roll();
            return engine.LogBytes();
        }
    }
}
