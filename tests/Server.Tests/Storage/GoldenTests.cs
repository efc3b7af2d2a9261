using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Storage;

/// <summary>
/// Recovers intact and damaged copies of directories recorded from Apache. Recovery must lose at most an unacknowledged tail, or fail with
/// an error that names the file.
/// </summary>
public sealed class GoldenTests
{
    private const string Log = "log.1";

    [Theory]
    [InlineData("plain", 0, 0xf)]
    [InlineData("restarted", 0x25, 0x3b)]
    public void Data_directory_written_by_Apache_is_recovered(string name, long snapshot, long last)
    {
        Outcome outcome = Outcome.Of(Golden.Load(name));
        Assert.Null(outcome.Error);
        Assert.Empty(outcome.Notes);
        Assert.Equal((snapshot, last), (outcome.Snapshot.Value, outcome.Last));
        Assert.Equal(last - snapshot, outcome.Entries.Count);
    }

    [Fact]
    public void Last_log_truncated_at_any_length_recovers_all_of_its_complete_records()
    {
        SimulatedDisk golden = Golden.Load("plain");
        byte[] log = golden.Get(Golden.File(Log));
        List<int> records = Golden.Records(log);
        Outcome whole = Outcome.Of(golden.Copy());
        int step = TestScale.Of(5, 1, 1);
        for (int length = 0; length < log.Length; length += length < 200 ? 1 : length < records[^1] + 40 ? step : 4999)
        {
            SimulatedDisk disk = golden.Copy();
            disk.Put(Golden.File(Log), log[..length]);
            int missing = records.Skip(1).Count(end => end > length);
            Assert.True(Outcome.Of(disk).IsWithoutLast(missing, whole), $"cut at {length}");
            Assert.True(Outcome.Of(disk) is { Error: null, Notes: [] }, $"cut at {length}: repaired once, nothing is left to repair");
        }
    }

    [Fact]
    public void Log_with_a_corrupt_byte_is_refused_or_loses_at_most_its_last_record()
    {
        SimulatedDisk golden = Golden.Load("plain");
        byte[] log = golden.Get(Golden.File(Log));
        List<int> records = Golden.Records(log);
        Outcome whole = Outcome.Of(golden.Copy());
        int[] outcomes = new int[3];
        int step = TestScale.Of(3, 1, 1);
        for (int offset = 0; offset < records[^1] + 600; offset += offset < FileHeader.Length ? 1 : step)
        {
            foreach (byte mask in (byte[])[0xFF, 0x01, 0x80, log[offset]])
            {
                if (mask == 0)
                    continue;
                SimulatedDisk disk = golden.Copy();
                byte[] changed = log.ToArray();
                changed[offset] ^= mask;
                disk.Put(Golden.File(Log), changed);
                outcomes[Classify(Outcome.Of(disk), whole, offset >= records[^2], $"byte {offset} xor {mask:x2}")]++;
            }
        }

        Assert.True(outcomes is [> 0, _, > 1000], $"same {outcomes[0]}, shorter {outcomes[1]}, refused {outcomes[2]}");
    }

    [Fact]
    public void Record_without_an_end_marker_is_dropped_if_it_is_the_last_and_refused_otherwise()
    {
        SimulatedDisk golden = Golden.Load("plain");
        byte[] log = golden.Get(Golden.File(Log));
        List<int> records = Golden.Records(log);
        Outcome whole = Outcome.Of(golden.Copy());
        for (int record = 1; record < records.Count; record++)
        {
            SimulatedDisk disk = golden.Copy();
            byte[] changed = log.ToArray();
            changed[records[record] - 1] = 0;
            disk.Put(Golden.File(Log), changed);
            Outcome outcome = Outcome.Of(disk);
            if (record == records.Count - 1)
                Assert.True(outcome.IsWithoutLast(1, whole));
            else
                Assert.Equal(records[record - 1], Assert.IsType<CorruptLogException>(outcome.Error).Offset);
        }
    }

    /// <summary>Apache treats a record with a wrong end marker as incomplete, and ignores it and all later records.</summary>
    [Fact]
    public void Corrupt_end_of_record_marker_is_repaired_without_losing_a_record()
    {
        SimulatedDisk golden = Golden.Load("plain");
        byte[] log = golden.Get(Golden.File(Log));
        Outcome whole = Outcome.Of(golden.Copy());
        foreach (int end in Golden.Records(log).Skip(1))
        {
            SimulatedDisk disk = golden.Copy();
            byte[] changed = log.ToArray();
            changed[end - 1] = 0x43;
            disk.Put(Golden.File(Log), changed);
            Outcome outcome = Outcome.Of(disk);
            Assert.True(outcome.IsWithoutLast(0, whole), $"{end}: {outcome.Error?.Message}");
            Assert.Single(outcome.Notes);
            Assert.Equal(log, disk.Get(Golden.File(Log)));
        }
    }

    /// <summary>The damage is in the middle of an earlier log, in that log's first record, or in the last log.</summary>
    [Theory]
    [InlineData("log.10", 9)]
    [InlineData("log.10", 0)]
    [InlineData("log.26", 5)]
    public void Truncating_a_damaged_log_as_the_error_advises_keeps_all_records_before_the_damage(string name, int record)
    {
        SimulatedDisk disk = Golden.Load("restarted");
        disk.Delete(Golden.File("snapshot.25"));
        Outcome whole = Outcome.Of(disk.Copy());
        string path = Golden.File(name);
        byte[] log = disk.Get(path);
        int offset = Golden.Records(log)[record];
        log[offset + LogRecord.PrefixLength + 2] ^= 0x10;
        disk.Put(path, log);
        string advice = Assert.IsType<CorruptLogException>(Outcome.Of(disk).Error).Message;

        Assert.Contains("all later logs away", advice, StringComparison.Ordinal);
        if (name == "log.10")
            disk.Delete(Golden.File("log.26"));
        if (record > 0)
            disk.Put(path, log[..int.Parse(advice.Split("truncate -s ")[1].Split($" '{path}'")[0], CultureInfo.InvariantCulture)]);
        else
            disk.Delete(path);

        Outcome left = Outcome.Of(disk);
        Assert.Empty(left.Notes);
        int before = name == "log.10" ? record : Golden.Records(disk.Get(Golden.File("log.10"))).Count - 1 + record;
        Assert.True(left.IsWithoutLast(whole.Entries.Count - before, whole), $"{left.Last}: {left.Error?.Message}");
    }

    [Fact]
    public void Recovery_uses_the_previous_snapshot_if_a_byte_of_the_newest_one_is_changed()
    {
        SimulatedDisk golden = Golden.Load("restarted");
        Outcome older = Older(golden);
        byte[] snapshot = golden.Get(Golden.File("snapshot.25"));
        for (int offset = 0; offset < snapshot.Length; offset += TestScale.Of(97, 11, 1))
        {
            // The checksum also covers the version and database ID in the header.
            SimulatedDisk disk = golden.Copy();
            byte[] changed = snapshot.ToArray();
            changed[offset] ^= 0x10;
            disk.Put(Golden.File("snapshot.25"), changed);
            Outcome outcome = Outcome.Of(disk);
            Assert.True(outcome.IsWithoutLast(0, older), $"byte {offset}: {outcome.Error?.Message}");
            Assert.Contains("snapshot.25", Assert.Single(outcome.Notes), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Recovery_uses_the_previous_snapshot_if_the_newest_one_is_truncated()
    {
        SimulatedDisk golden = Golden.Load("restarted");
        Outcome older = Older(golden);
        byte[] snapshot = golden.Get(Golden.File("snapshot.25"));
        int digestAndSeal = 33;
        for (int length = 0; length < snapshot.Length; length += length < snapshot.Length - 100 ? TestScale.Of(211, 13, 1) : 1)
        {
            SimulatedDisk disk = golden.Copy();
            disk.Put(Golden.File("snapshot.25"), snapshot[..length]);
            Outcome outcome = Outcome.Of(disk);

            // As in Apache, a file that ends after its first checksum is a valid snapshot without a digest.
            bool isWhole = length == snapshot.Length - digestAndSeal;
            Assert.True(isWhole ? outcome.Snapshot.Value == 0x25 : outcome.IsWithoutLast(0, older), $"cut at {length}");
        }
    }

    [Fact]
    public void Start_is_refused_if_the_newest_snapshot_is_damaged_and_the_logs_end_before_its_zxid()
    {
        SimulatedDisk disk = Golden.Load("restarted");
        disk.Put(Golden.File("snapshot.25"), []);
        disk.Delete(Golden.File("log.26"));
        disk.Delete(Golden.File("log.10"));
        Outcome outcome = Outcome.Of(disk);
        Assert.IsType<DataDirectoryException>(outcome.Error);
        Assert.Contains("snapshot.25", outcome.Error.Message, StringComparison.Ordinal);
        Assert.Contains("0x25", outcome.Error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Start_is_refused_if_a_missing_log_file_leaves_a_gap_in_the_history()
    {
        SimulatedDisk disk = Golden.Load("restarted");
        disk.Delete(Golden.File("snapshot.25"));
        disk.Delete(Golden.File("log.10"));
        CorruptLogException error = Assert.IsType<CorruptLogException>(Outcome.Of(disk).Error);
        Assert.Equal((Golden.File("log.26"), 16L), (error.Path, error.Offset));
        Assert.Contains("0x26 follows 0xf", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_log_without_any_snapshot_is_refused()
    {
        SimulatedDisk disk = Golden.Load("plain");
        disk.Delete(Golden.File("snapshot.0"));
        Assert.Contains("no snapshot", Assert.IsType<DataDirectoryException>(Outcome.Of(disk).Error).Message, StringComparison.Ordinal);
    }

    private static Outcome Older(SimulatedDisk golden)
    {
        SimulatedDisk disk = golden.Copy();
        disk.Delete(Golden.File("snapshot.25"));
        Outcome older = Outcome.Of(disk);
        Assert.Equal((0xfL, 0x3bL), (older.Snapshot.Value, older.Last));
        return older;
    }

    private static int Classify(Outcome outcome, Outcome whole, bool isLastRecord, string what)
    {
        if (outcome.Error is not null)
        {
            Assert.True(outcome.Error is CorruptLogException { Path: var path, Offset: >= 0 } && path == Golden.File(Log), $"{what}: {outcome.Error}");
            return 2;
        }

        if (outcome.IsWithoutLast(0, whole))
            return 0;
        Assert.True(isLastRecord && outcome.IsWithoutLast(1, whole), $"{what}: {outcome.Last} of {whole.Last}");
        return 1;
    }
}
