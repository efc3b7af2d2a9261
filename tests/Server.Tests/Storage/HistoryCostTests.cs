using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage.Disk;

namespace Coordination.Server.Tests.Storage;

/// <summary>The cost of reading history for a lagging member is proportional to its lag, and the read leaves no file open.</summary>
public sealed class HistoryCostTests
{
    // The size is slightly more than half of the reader's buffer, so that most records cross the end of the buffer.
    private const int ValueSize = 35_000;
    private const int Count = 240;
    private const long LogBytes = (long)Count * ValueSize;

    private readonly SimulatedDisk _files = new();
    private readonly CountingDisk _disk;

    public HistoryCostTests() => _disk = new CountingDisk(_files);

    private static StorageOptions Options => new() { DataDirectory = "/data", PreAllocSizeKiB = 0, Random = new Random(1) };

    [Fact]
    public void Reading_the_tail_of_a_long_log_does_not_scan_its_beginning()
    {
        using StorageEngine engine = OpenWithLog();
        _disk.BytesRead = 0;

        Assert.Equal(new Zxid(Count - 5), engine.LocateHistory(new Zxid(Count - 5), new Zxid(Count)));
        AssertHistory(engine, Count - 5, Count);
        Assert.InRange(_disk.BytesRead, 1, LogBytes / 3);
    }

    [Fact]
    public void Locating_and_then_reading_history_scans_a_log_from_before_the_restart_only_once()
    {
        OpenWithLog().Dispose();
        using StorageEngine engine = StorageEngine.Open(_disk, Options);
        _disk.BytesRead = 0;

        Assert.Equal(new Zxid(Count - 5), engine.LocateHistory(new Zxid(Count - 5), new Zxid(Count)));
        AssertHistory(engine, Count - 5, Count);
        Assert.InRange(_disk.BytesRead, 1, LogBytes * 5 / 4);
    }

    [Fact]
    public void LocateHistory_finds_entries_in_a_log_that_was_truncated_and_then_appended_to()
    {
        using StorageEngine engine = OpenWithLog();
        Assert.NotNull(engine.Truncate(new Zxid(70)));
        engine.AppendAndFlush(Entries.Batch(71, Count - 70));
        engine.AppendAndFlush(Entries.Batch(Zxid.Create(1, 1).Value, 1));

        for (int after = 68; after < Count; after += 19)
            Assert.Equal(new Zxid(after), engine.LocateHistory(new Zxid(after), Zxid.Create(1, 1)));

        Assert.NotNull(engine.Truncate(new Zxid(70)));
        engine.AppendAndFlush(Entries.Batch(Zxid.Create(2, 1).Value, 1));
        Assert.Equal(new Zxid(70), engine.LocateHistory(new Zxid(Count), Zxid.Create(2, 1)));
    }

    [Fact]
    public void Log_file_with_a_bad_header_is_not_left_open()
    {
        using StorageEngine engine = StorageEngine.Open(_disk, Options);
        _files.Put(Path.Combine(Options.LogFiles, "log.1"), [.. Enumerable.Repeat((byte)7, 100)]);
        int before = _disk.OpenFiles;

        Assert.Null(engine.LocateHistory(new Zxid(1), new Zxid(2)));
        Assert.Equal(before, _disk.OpenFiles);
    }

    [Theory]
    [InlineData("/snapshot.1", 0)]
    [InlineData("/snapshot.1", 100)]
    [InlineData("/snapshot.1.gz", 100)]
    [InlineData("/snapshot.1.snappy", 100)]
    public void Snapshot_file_with_a_bad_header_is_not_left_open(string path, int length)
    {
        _files.Put(path, [.. Enumerable.Repeat((byte)7, length)]);

        Assert.Throws<CorruptSnapshotException>(() => new SnapshotFileReader(_disk, path, 1000));
        Assert.Equal(0, _disk.OpenFiles);
    }

    private StorageEngine OpenWithLog()
    {
        StorageEngine engine = StorageEngine.Open(_disk, Options);
        Entries.WriteSnapshot(engine, 0);
        engine.AppendAndFlush(Entries.Batch(1, Count, static zxid => Entries.Data(zxid, ValueSize)));
        return engine;
    }

    private static void AssertHistory(StorageEngine engine, int after, int upTo)
    {
        using HistoryReader reader = engine.OpenHistory(new Zxid(after), new Zxid(upTo));
        LogBatch batch = new();
        Assert.False(reader.Read(batch, int.MaxValue));
        Assert.Equal(upTo - after, batch.Entries.Count);
        for (int i = 0; i < batch.Entries.Count; i++)
            Assert.True(batch[i].SequenceEqual(Entries.Data(after + 1 + i, ValueSize)));
    }
}
