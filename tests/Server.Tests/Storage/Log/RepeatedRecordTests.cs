using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage.Log;

/// <summary>Logs of an Apache follower that was sent the same history twice (ZOOKEEPER-4712).</summary>
public sealed class RepeatedRecordTests : IDisposable
{
    private static readonly Zxid[] History = [.. Range(1, 1, 5), .. Range(2, 1, 6)];

    private readonly TempDirectory _directory = new();

    public RepeatedRecordTests()
    {
        using StorageEngine engine = Open();
        Entries.WriteSnapshot(engine, 0);
    }

    private StorageOptions Options => new() { DataDirectory = _directory.Path, PreAllocSizeKiB = 64 };

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Duplicated_transaction_is_replayed_and_sent_to_learners_only_once(bool inTwoFiles)
    {
        Zxid[] first = History[..8];
        Zxid[] again = History[3..];
        Write(inTwoFiles ? first : [.. first, .. again]);
        if (inTwoFiles)
            Write(again);

        using StorageEngine engine = Open();

        Assert.Equal(History, Replayed(engine.Recovery));
        Assert.Contains("5 duplicate transactions", Assert.Single(engine.Recovery.Notes), StringComparison.Ordinal);
        using HistoryReader reader = engine.OpenHistory(Zxid.Zero, History[^1]);
        LogBatch batch = new();
        using FrameBuffer bytes = batch.Bytes;
        Assert.False(reader.Read(batch, 1 << 20));
        Assert.Equal(History, batch.Entries.Select(static entry => entry.Zxid));
    }

    [Theory]
    [InlineData(6)]
    [InlineData(9)]
    public void Log_with_duplicate_records_can_be_truncated_within_or_after_them(int kept)
    {
        Write([.. History[..8], .. History[3..]]);
        using StorageEngine engine = Open();

        Assert.Equal(History[..kept], Replayed(engine.Truncate(History[kept - 1])!));
    }

    [Fact]
    public void Truncation_is_refused_if_duplicate_records_span_two_log_files()
    {
        Write(History[..8]);
        Write(History[3..]);
        using StorageEngine engine = Open();

        Assert.Null(engine.Truncate(History[5]));
    }

    [Theory]
    [InlineData(1, 6, "is out of order after")]
    [InlineData(2, 8, "missing")]
    public void Out_of_order_record_or_gap_is_refused_if_it_is_not_a_duplicate(int epoch, uint counter, string reason)
    {
        Write([.. History, History[6], Zxid.Create(epoch, counter)]);

        Assert.Contains(reason, Assert.Throws<CorruptLogException>(Open).Message, StringComparison.Ordinal);
    }

    private static IEnumerable<Zxid> Range(int epoch, int first, int count) =>
        Enumerable.Range(first, count).Select(counter => Zxid.Create(epoch, (uint)counter));

    private static List<Zxid> Replayed(StorageRecovery found)
    {
        List<Zxid> zxids = [];
        found.Replay((zxid, _) => zxids.Add(zxid));
        return zxids;
    }

    private StorageEngine Open() => StorageEngine.Open(PhysicalDisk.Instance, Options);

    /// <summary>Writes the file directly, because the engine refuses duplicate zxids.</summary>
    private void Write(Zxid[] zxids)
    {
        byte[] file = new byte[4096];
        FileHeader.WriteLog(file.AsSpan(0, FileHeader.Length));
        int length = FileHeader.Length;
        foreach (Zxid zxid in zxids)
            length += LogRecord.Write(file.AsSpan(length), Entries.Session(zxid.Value));
        File.WriteAllBytes(Path.Combine(Options.LogFiles, $"log.{zxids[0].Value:x}"), file);
    }
}
