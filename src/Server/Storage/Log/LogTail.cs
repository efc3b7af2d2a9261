using System.Buffers.Binary;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

internal enum LogTailKind
{
    /// <summary>The file ends after a record or in padding.</summary>
    Clean,

    /// <summary>The file ends in an interrupted write, which cannot contain an acknowledged transaction.</summary>
    Torn,

    /// <summary>The file has damage that no interrupted write explains.</summary>
    Damaged,
}

/// <summary>The classification of the end of a log file.</summary>
/// <param name="Offset">The offset after the last valid record.</param>
/// <param name="Reason">A description for error messages.</param>
/// <param name="Next">The offset of the first valid record after the damage, or -1 if there is no damage or no such record.</param>
internal readonly record struct LogTailVerdict(LogTailKind Kind, long Offset, string Reason, long Next = -1);

/// <summary>
/// Decides whether the bytes after a file's last valid record are padding, a torn write or damage. Apache's format does not mark what was
/// synced, so a torn write is recognized by its traces: a record that is short, lacks its end marker, or lost a whole 512-byte sector. A
/// lost sector reads as zeros, because logs are extended only with zeros. A complete record with a wrong checksum has none of these traces.
/// It was acknowledged and then damaged, so truncating it would lose an acknowledged write.
/// </summary>
internal static class LogTail
{
    /// <summary>
    /// The most bytes written between two fsyncs, unless a single record is larger. If an intact record lies more than this many bytes
    /// after a bad one, the bad record had been synced, so it is damaged and not torn.
    /// </summary>
    public const int MaxUnsyncedBytes = 1024 * 1024;

    private const int Sector = 512;
    private const int ChunkLength = 64 * 1024;

    // The number of bytes at the start of every record that are always zero, because a 32-bit checksum is stored in 64 bits. Zeros there do
    // not indicate a sector that was never written.
    private const int AlwaysZero = 4;

    /// <summary>Classifies the bytes at which a reader stopped as a clean end, a torn write or damage.</summary>
    /// <param name="status">The result of the reader's last read, which did not find a valid record.</param>
    /// <param name="last">The zxid of the last valid record.</param>
    public static LogTailVerdict Classify(LogSegmentReader reader, LogReadStatus status, Zxid last, int maxEntryLength)
    {
        long start = reader.Offset;
        if (status == LogReadStatus.EndOfFile)
            return new LogTailVerdict(LogTailKind.Clean, start, "");

        long dataEnd = FindDataEnd(reader.File, start);
        if (dataEnd == start)
            return new LogTailVerdict(LogTailKind.Clean, start, "");

        string what = Describe(status);
        long next = FindRecord(reader.File, SkipValues(reader, last), dataEnd, last, maxEntryLength);
        long end = Math.Max(reader.NextOffset, start + LogRecord.Overhead);
        bool lostSector = LostSector(reader.File, start, next >= 0 ? Math.Min(end, next) : end);
        if (status == LogReadStatus.NoEndMarker && reader.ChecksumMatches)
            lostSector = IsLost(reader.File, end - 1, start);
        if (AlteredRecord.IsAt(reader.File, start, next >= 0 ? next : dataEnd, maxEntryLength))
            return new LogTailVerdict(LogTailKind.Damaged, start,
                $"{what}; the record was written completely, and one of its fields has changed since", next);
        if (next >= 0 && !(lostSector && dataEnd - start <= MaxUnsyncedBytes))
            return new LogTailVerdict(LogTailKind.Damaged, start, Invariant($"{what}, and a valid record follows at offset {next}"), next);
        if (lostSector)
            return new LogTailVerdict(LogTailKind.Torn, start, $"{what}; one of its sectors was never written");

        // If a write was interrupted within the 12-byte record prefix, the length is incomplete and no data follows it.
        if (status is LogReadStatus.Short or LogReadStatus.NoEndMarker || dataEnd - start < LogRecord.PrefixLength)
            return new LogTailVerdict(LogTailKind.Torn, start, what);
        return new LogTailVerdict(LogTailKind.Damaged, start, what);
    }

    private static string Describe(LogReadStatus status) => status switch
    {
        LogReadStatus.Short => "the record is incomplete",
        LogReadStatus.NoEndMarker => "the record lacks its end marker",
        LogReadStatus.BadChecksum => "the record is complete but its checksum does not match",
        LogReadStatus.BadLength => "the record has an invalid length",
        _ => "the padding contains nonzero bytes",
    };

    /// <summary>Returns the offset after the last nonzero byte, or <paramref name="start"/> if there is none.</summary>
    public static long FindDataEnd(IDiskFile file, long start)
    {
        byte[] chunk = BufferPool.Rent(ChunkLength);
        try
        {
            return FindDataEnd(file, start, chunk);
        }
        finally
        {
            BufferPool.Return(chunk);
        }
    }

    private static long FindDataEnd(IDiskFile file, long start, byte[] chunk)
    {
        long end = file.Length;
        while (end > start)
        {
            int length = (int)Math.Min(ChunkLength, end - start);
            int read = file.Read(chunk.AsSpan(0, length), end - length);
            int index = chunk.AsSpan(0, read).LastIndexOfAnyExcept((byte)0);
            if (index >= 0)
                return end - length + index + 1;
            end -= length;
        }

        return start;
    }

    /// <summary>Whether some sector that overlaps the record may never have been written.</summary>
    private static bool LostSector(IDiskFile file, long start, long end)
    {
        end = Math.Min(end, file.Length);
        for (long at = start + AlwaysZero; at < end; at = (at / Sector * Sector) + Sector)
        {
            if (IsLost(file, at, start))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Whether the sector that contains offset <c>at</c> is all zeros, and so may never have been written. Bytes before the record that
    /// begins at <c>start</c> are ignored.
    /// </summary>
    public static bool IsLost(IDiskFile file, long at, long start)
    {
        Span<byte> sector = stackalloc byte[Sector];
        long from = Math.Max(at / Sector * Sector, start + AlwaysZero);
        long to = (at / Sector * Sector) + Sector;
        if (from >= to)
            return false;

        sector = sector[..(int)(to - from)];
        return !sector[..file.Read(sector, from)].ContainsAnyExcept((byte)0);
    }

    /// <summary>
    /// Returns the offset from which to search for valid records after a bad one. The bad record's znode paths and data are skipped,
    /// because client data can look like a record. They are skipped only if they end within the record, so a corrupt length cannot hide
    /// later records.
    /// </summary>
    private static long SkipValues(LogSegmentReader reader, Zxid last)
    {
        long at = reader.Offset + LogRecord.PrefixLength;
        Span<byte> header = stackalloc byte[LogRecord.MinEntryLength];

        // Trust the bad record's fields only if its zxid follows the previous record's. The first record of a file needs no such handling:
        // it is durable before the file gets its final name, so it is never torn.
        bool isNext = last != Zxid.Zero && reader.File.Read(header, at) == header.Length
            && TransactionLog.IsSuccessor(last, LogRecord.ZxidOf(header));
        if (!isNext)
            return reader.Offset + 1;

        at += header.Length;
        long end = (OpCode)BinaryPrimitives.ReadInt32BigEndian(header[^sizeof(int)..]) switch
        {
            OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.SetData
                => SkipField(reader.File, SkipField(reader.File, at)),
            OpCode.Multi => SkipParts(reader, at),
            _ => long.MaxValue,
        };
        return end < reader.NextOffset ? end : reader.Offset + 1;
    }

    /// <summary>Skips a multi's operations (each a type and a length-prefixed body) until one is empty or overruns the record.</summary>
    private static long SkipParts(LogSegmentReader reader, long at)
    {
        int parts = ReadInt32(reader.File, at);
        at += sizeof(int);
        for (; parts > 0; parts--)
        {
            long end = SkipField(reader.File, at + sizeof(int));
            if (end == at + (2 * sizeof(int)) || end >= reader.NextOffset)
                break;
            at = end;
        }

        return at;
    }

    /// <summary>Returns the offset after a length-prefixed field: a path, znode data or one operation of a multi.</summary>
    private static long SkipField(IDiskFile file, long at) => at + sizeof(int) + Math.Max(0, ReadInt32(file, at));

    private static int ReadInt32(IDiskFile file, long at)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        return file.Read(bytes, at) == bytes.Length ? BinaryPrimitives.ReadInt32BigEndian(bytes) : 0;
    }

    /// <summary>Returns the offset of the first intact record with a zxid above <paramref name="last"/> in a byte range, or -1.</summary>
    private static long FindRecord(IDiskFile file, long start, long end, Zxid last, int maxEntryLength)
    {
        byte[] chunk = new byte[ChunkLength];
        for (long at = start; at + LogRecord.Overhead <= end; at += ChunkLength - LogRecord.PrefixLength + 1)
        {
            int read = file.Read(chunk.AsSpan(0, (int)Math.Min(ChunkLength, end - at)), at);
            ReadOnlySpan<byte> bytes = chunk.AsSpan(0, read);
            for (int offset = 0; offset + LogRecord.PrefixLength <= read; offset++)
            {
                if (BinaryPrimitives.ReadInt32BigEndian(bytes[offset..]) != 0)
                    continue;

                (long checksum, int length) = LogRecord.ReadPrefix(bytes[offset..]);
                bool isPlausible = length >= LogRecord.MinEntryLength && length <= maxEntryLength
                    && at + offset + length + LogRecord.Overhead <= end;
                if (isPlausible && IsRecord(file, at + offset, checksum, length, last))
                    return at + offset;
            }
        }

        return -1;
    }

    private static bool IsRecord(IDiskFile file, long offset, long checksum, int length, Zxid last)
    {
        Span<byte> probe = stackalloc byte[LogRecord.MinEntryLength];
        if (file.Read(probe[..1], offset + LogRecord.PrefixLength + length) != 1 || probe[0] != LogRecord.EndMarker)
            return false;
        if (file.Read(probe, offset + LogRecord.PrefixLength) != probe.Length || LogRecord.ZxidOf(probe) <= last)
            return false;

        byte[] entry = new byte[length];
        return file.Read(entry, offset + LogRecord.PrefixLength) == length && LogRecord.Matches(checksum, entry);
    }
}
