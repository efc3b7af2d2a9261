using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage.Log;

/// <summary>Torn writes are distinguished from damage regardless of the data that clients write.</summary>
public sealed class LogTailTests
{
    private const int Sector = 512;
    private const int PathOfData = 2;

    private static readonly string Log = Golden.File("log.1");

    /// <summary>
    /// Znode data can contain any bytes, even a valid log record with a later zxid. Recovery must not mistake it for a real record.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Torn_write_is_truncated_even_if_its_znode_data_looks_like_a_log_record(bool isInMulti)
    {
        byte[] entry = WithRecordInside(Entries.Data(4, 1_000_000));
        SimulatedDisk disk = Write(3, isInMulti ? InMulti(entry) : entry);
        byte[] log = disk.Get(Log);
        log.AsSpan(Golden.Records(log)[3] + 4096).Clear();
        disk.Put(Log, log);

        Outcome outcome = Outcome.Of(disk);
        Assert.Null(outcome.Error);
        Assert.Equal(3, outcome.Last);
        Assert.Contains("where a write was interrupted", Assert.Single(outcome.Notes), StringComparison.Ordinal);
    }

    /// <summary>A full disk can accept any prefix of a write.</summary>
    [Fact]
    public void Record_with_only_its_first_bytes_on_disk_is_truncated()
    {
        SimulatedDisk disk = Write(3, Entries.Data(4, 100));
        byte[] whole = disk.Get(Log);
        int start = Golden.Records(whole)[3];
        for (int length = 5; length < 12; length++)
        {
            byte[] log = whole.ToArray();
            log.AsSpan(start + length).Clear();
            disk.Put(Log, log);
            Outcome outcome = Outcome.Of(disk);
            Assert.True(outcome.Error is null && outcome.Last == 3, $"{length} bytes: {outcome.Error?.Message}");
        }
    }

    /// <summary>If a corrupt length extends into the zeros at the end of the log, later records look like part of one torn write.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Corrupt_record_length_never_hides_the_records_that_follow(bool isInMulti)
    {
        byte[] entry = WithRecordInside(Entries.Data(4, 3000));
        SimulatedDisk disk = Write(3, isInMulti ? InMulti(entry) : entry, followers: 3);
        byte[] log = disk.Get(Log);
        int start = Golden.Records(log)[3];
        for (int index = 0; index < sizeof(int); index++)
        {
            for (int value = 0; value <= byte.MaxValue; value++)
            {
                // If a data byte is corrupt too, recovery cannot use the checksum to find the record's true length.
                foreach (byte second in (byte[])[0, 0x10])
                {
                    byte[] changed = log.ToArray();
                    changed[start + 8 + index] = (byte)value;
                    changed[start + 2000] ^= second;
                    if (changed.AsSpan().SequenceEqual(log))
                        continue;

                    disk.Put(Log, changed);
                    CorruptLogException? rejection = Outcome.Of(disk).Error as CorruptLogException;
                    Assert.True(rejection?.Offset == start, $"byte {index} of the length is {value:x2}, second change {second:x2}: {rejection?.Message}");
                }
            }
        }
    }

    /// <summary>
    /// In a large record, almost any bad checksum could result from one changed byte, so a torn write can look like corruption.
    /// </summary>
    [Fact]
    public void Torn_write_of_large_znode_data_is_rarely_mistaken_for_corruption()
    {
        int refused = 0;
        int cases = 0;
        for (int seed = 1; seed <= 3; seed++)
        {
            SimulatedDisk disk = Write(seed, Entries.Data(seed + 1, 100_000));
            byte[] log = disk.Get(Log);
            int end = Golden.Records(log)[^1];
            for (int sector = 1; (sector + 1) * Sector < end; sector++, cases++)
            {
                byte[] torn = log.ToArray();
                torn.AsSpan(sector * Sector, Sector).Clear();
                SimulatedDisk left = disk.Copy();
                left.Put(Log, torn);
                refused += Outcome.Of(left).Error is null ? 0 : 1;
            }
        }

        Assert.True(refused * 50 < cases, $"{refused} of {cases} torn writes were refused");
    }

    /// <summary>Writes a log with the given entry between short records.</summary>
    private static SimulatedDisk Write(int before, byte[] entry, int followers = 0)
    {
        SimulatedDisk disk = new();
        using StorageEngine engine = StorageEngine.Open(disk, new StorageOptions { DataDirectory = Golden.Directory, PreAllocSizeKiB = 64 });
        Entries.WriteSnapshot(engine, 0);
        engine.AppendAndFlush(Entries.Batch(1, before + 1 + followers, zxid => zxid == before + 1 ? entry : Entries.Session(zxid)));
        return disk;
    }

    private static byte[] WithRecordInside(byte[] entry)
    {
        LogRecord.Write(entry.AsSpan(LogRecord.MinEntryLength + sizeof(int) + PathOfData + sizeof(int)), Entries.Session(0x7000_0000));
        return entry;
    }

    /// <summary>Wraps a setData entry as the only operation of a multi.</summary>
    private static byte[] InMulti(byte[] entry)
    {
        const int partsAt = LogRecord.MinEntryLength;
        byte[] multi = new byte[entry.Length + (3 * sizeof(int))];
        entry.AsSpan(0, partsAt).CopyTo(multi);
        BinaryPrimitives.WriteInt32BigEndian(multi.AsSpan(partsAt - sizeof(int)), (int)OpCode.Multi);
        BinaryPrimitives.WriteInt32BigEndian(multi.AsSpan(partsAt), 1);
        BinaryPrimitives.WriteInt32BigEndian(multi.AsSpan(partsAt + 4), (int)OpCode.SetData);
        BinaryPrimitives.WriteInt32BigEndian(multi.AsSpan(partsAt + 8), entry.Length - partsAt);
        entry.AsSpan(partsAt).CopyTo(multi.AsSpan(partsAt + 12));
        return multi;
    }
}
