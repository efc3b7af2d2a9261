using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>Receives one entry of the log; the bytes are valid during the call only.</summary>
internal delegate void LogEntryHandler(Zxid zxid, ReadOnlySpan<byte> entry);

/// <summary>Receives the offset and the entry of one record. The entry is valid only during the call.</summary>
internal delegate void LogRecordHandler(long offset, ReadOnlySpan<byte> entry);

/// <summary>The result of scanning one log file.</summary>
/// <param name="Records">The number of transactions.</param>
/// <param name="First">The first transaction.</param>
/// <param name="Last">The last transaction.</param>
/// <param name="Tail">How the file ends.</param>
/// <param name="IsEmpty">Whether the file's creation was interrupted. Recovery removes such a file.</param>
/// <param name="ChangedMarkers">The number of records that are intact except for their end marker.</param>
internal readonly record struct LogFileScan(long Records, Zxid First, Zxid Last, LogTailVerdict Tail, bool IsEmpty, int ChangedMarkers = 0);

internal sealed class LogScan
{
    private readonly List<Zxid> _endsOfEpochs = [];

    /// <summary>The zxid of the last record, or the scan's starting zxid if it found no record.</summary>
    public Zxid Last { get; set; }

    /// <summary>The number of records after the zxid at which the scan began.</summary>
    public long Records { get; private set; }

    /// <summary>The number of records skipped as duplicates.</summary>
    public long Repeats { get; set; }

    /// <summary>The non-empty log files, each with the offset of its last intact record.</summary>
    public List<(string Path, long LastRecord)> Files { get; } = [];

    /// <summary>The files that end in a torn write, each with the offset at which its valid data ends.</summary>
    public List<(string Path, LogTailVerdict Verdict)> Torn { get; } = [];

    /// <summary>The positions of damaged end markers.</summary>
    public List<(string Path, long Offset)> ChangedMarkers { get; } = [];

    /// <summary>The files that were created but never received a record.</summary>
    public List<string> Empty { get; } = [];

    /// <summary>The damaged records that were skipped because they hold no transaction after the scan's starting zxid.</summary>
    public List<CorruptLogException> Skipped { get; } = [];

    public void Advance(Zxid next)
    {
        if (next.Epoch != Last.Epoch)
            _endsOfEpochs.Add(Last);
        Last = next;
        Records++;
    }

    /// <summary>Whether the scanned history contains a zxid. An epoch has no gaps, so checking its last zxid is enough.</summary>
    public bool Has(Zxid zxid)
    {
        if (zxid > Last || zxid.Epoch == Last.Epoch)
            return zxid <= Last;

        foreach (Zxid end in _endsOfEpochs)
        {
            if (end.Epoch == zxid.Epoch)
                return zxid <= end;
        }

        return false;
    }
}

/// <summary>
/// Reads the log files of a directory as one sequence. It accepts the same files as Apache's reader, except that it rejects a missing end
/// marker in the middle of a log and a gap in the zxids, where Apache silently loses acknowledged transactions. It skips the duplicates
/// that an Apache follower can log if it loses its leader while catching up (ZOOKEEPER-4712).
/// </summary>
internal sealed class LogReader(IDisk disk, string directory, int maxEntryLength)
{
    /// <summary>The log files in the order of their first zxid.</summary>
    public List<(Zxid First, string Path)> Files()
    {
        List<(Zxid First, string Path)> files = [];
        foreach (DiskEntry entry in disk.List(directory))
        {
            if (DataFileName.TryParseLog(entry.Name, out Zxid first))
                files.Add((first, Path.Combine(directory, entry.Name)));
        }

        files.Sort((left, right) => left.First.CompareTo(right.First));
        return files;
    }

    /// <summary>The log files in order, starting with the one that may contain the transaction after <paramref name="after"/>.</summary>
    public List<(Zxid First, string Path)> FilesAfter(Zxid after)
    {
        List<(Zxid First, string Path)> files = Files();
        files.RemoveRange(0, Math.Max(0, files.FindLastIndex(file => file.First <= after.Next)));
        return files;
    }

    /// <summary>The time of the first transaction in a file, or null if there is no readable one.</summary>
    public static long? FirstTime(IDisk disk, string path, int maxEntryLength)
    {
        using LogSegmentReader reader = new(disk.Open(path, DiskOpenMode.Read), maxEntryLength);
        return reader.Read() == LogReadStatus.Record ? LogRecord.TimeOf(reader.Entry) : null;
    }

    /// <summary>Opens a cursor over the entries of the files. The log may grow while the cursor is open.</summary>
    public LogCursor OpenCursor(List<(Zxid First, string Path)> files, LogIndex index, Zxid from, Zxid upTo) =>
        new(disk, files, index, from, upTo, maxEntryLength);

    /// <summary>Reads a single file from its first record to its end, and passes each record to the handler.</summary>
    /// <exception cref="CorruptLogException">Damage that no interrupted write explains.</exception>
    public LogFileScan ReadFile(string path, LogRecordHandler? handler = null)
    {
        using LogSegmentReader reader = new(disk.Open(path, DiskOpenMode.Read), maxEntryLength);
        if (!HasHeader(reader.File, path))
            return new LogFileScan(0, Zxid.Zero, Zxid.Zero, default, IsEmpty: true);

        LogScan scan = new();
        Zxid first = Zxid.Zero;
        ReadFile(reader, path, after: Zxid.Zero, scan, (zxid, entry) =>
        {
            if (scan.Records == 1)
                first = zxid;
            handler?.Invoke(reader.Offset, entry);
        });
        LogTailVerdict tail = scan.Torn.Count > 0 ? scan.Torn[0].Verdict : default;
        return new LogFileScan(scan.Records, first, scan.Last, tail, IsEmpty: false, scan.ChangedMarkers.Count);
    }

    /// <summary>Reads every record after <paramref name="after"/>, and checks its framing and order.</summary>
    /// <exception cref="CorruptLogException">Damage that no interrupted write explains.</exception>
    public LogScan Read(Zxid after, LogEntryHandler? handler)
    {
        LogScan scan = new() { Last = after };
        foreach ((Zxid first, string path) in FilesAfter(after))
        {
            using LogSegmentReader reader = new(disk.Open(path, DiskOpenMode.Read), maxEntryLength);
            if (HasHeader(reader.File, path))
                ReadFile(reader, path, after, scan, handler, first);
            else
                scan.Empty.Add(path);
        }

        return scan;
    }

    /// <summary>
    /// Scans one file. If <c>named</c> (the zxid in the file name) is set, the first record must have that zxid. Logs are selected by name,
    /// so a misnamed log could otherwise be skipped and the next log read in its place.
    /// </summary>
    private void ReadFile(LogSegmentReader reader, string path, Zxid after, LogScan scan, LogEntryHandler? handler, Zxid? named = null)
    {
        Zxid last = Zxid.Zero;
        long lastRecord = -1;
        LogTailVerdict verdict;
        while (MoveNext(reader, last, after, scan, out verdict))
        {
            last = reader.Zxid;
            lastRecord = reader.Offset;
            if (reader.HasChangedMarker)
                scan.ChangedMarkers.Add((path, reader.NextOffset - 1));
            if (reader.Offset == FileHeader.Length && named is { } first && last != first)
                throw Damaged(path, reader.Offset, $"it begins with transaction {last}, but its name says {first}");
            if (last <= after)
                continue;
            if (scan.Has(last))
            {
                scan.Repeats++;
                continue;
            }

            bool mayBeginAnywhere = named is null && scan.Records == 0;
            if (!mayBeginAnywhere && !TransactionLog.IsSuccessor(scan.Last, last))
                throw OutOfOrder(path, reader.Offset, scan, last);

            scan.Advance(last);
            if (handler is not null)
                CallHandler(handler, reader, path);
        }

        if (lastRecord >= 0)
            scan.Files.Add((path, lastRecord));
        if (verdict.Kind == LogTailKind.Torn)
            scan.Torn.Add((path, verdict));
    }

    /// <summary>
    /// Moves to the next valid record. At the end of the file, it returns false and classifies the tail in <c>verdict</c>. It skips a
    /// damaged record only if the neighboring zxids prove that no transaction later than <c>after</c> is lost.
    /// </summary>
    private bool MoveNext(LogSegmentReader reader, Zxid last, Zxid after, LogScan scan, out LogTailVerdict verdict)
    {
        LogReadStatus status = reader.Read();
        verdict = status == LogReadStatus.Record ? default : LogTail.Classify(reader, status, last, maxEntryLength);
        if (verdict.Kind != LogTailKind.Damaged)
            return status == LogReadStatus.Record;

        CorruptLogException damage = Damaged(reader.File.Path, verdict.Offset, verdict.Reason);
        if (last >= after || verdict.Next < 0 || reader.ReadAt(verdict.Next) != LogReadStatus.Record || reader.Zxid > after.Next)
            throw damage;
        scan.Skipped.Add(damage);
        return true;
    }

    /// <summary>Calls the handler. An entry that has a valid checksum but cannot be decoded counts as damage.</summary>
    private static void CallHandler(LogEntryHandler handler, LogSegmentReader reader, string path)
    {
        try
        {
            handler(reader.Zxid, reader.Entry);
        }
        catch (JuteFormatException error)
        {
            throw Damaged(path, reader.Offset, $"transaction {reader.Zxid} cannot be decoded: {error.Message}");
        }
    }

    private static CorruptLogException OutOfOrder(string path, long offset, LogScan scan, Zxid found)
    {
        string reason = found > scan.Last
            ? $"transaction {found} follows {scan.Last}, so the transactions between them are missing"
            : $"transaction {found} is out of order after {scan.Last}";
        if (scan.Torn.Count > 0)
            reason += Invariant($" ('{scan.Torn[^1].Path}' ends at offset {scan.Torn[^1].Verdict.Offset}: {scan.Torn[^1].Verdict.Reason})");
        return Damaged(path, offset, reason);
    }

    /// <summary>
    /// Creates an exception that describes the damage and advises the operator to truncate the log there. If no valid record would remain,
    /// it advises removing the file instead. Recovery selects logs by the zxid in their names, so an empty log could hide an earlier log
    /// that contains that zxid.
    /// </summary>
    private static CorruptLogException Damaged(string path, long offset, string reason)
    {
        string loss = offset > FileHeader.Length
            ? Invariant($"all later logs away and truncate this one: truncate -s {offset} '{path}'")
            : "this file and all later logs away.";
        return new CorruptLogException(
            path, offset, reason,
            $"Acknowledged transactions may be affected, so the server does not start. {RepairAdvice.ForMember} On a standalone server: "
            + "Restore the file from a backup. Or, to accept the loss of all transactions from that offset on, back up the directory, "
            + $"then move {loss}");
    }

    /// <summary>Returns false if the file is shorter than a header or all zeros, as happens if its creation was interrupted.</summary>
    public static bool HasHeader(IDiskFile file, string path)
    {
        Span<byte> expected = stackalloc byte[FileHeader.Length];
        FileHeader.WriteLog(expected);
        Span<byte> header = stackalloc byte[FileHeader.Length];
        int length = file.Read(header, 0);
        if (length == FileHeader.Length && FileHeader.ReadMagic(header) == FileHeader.LogMagic)
            return true;
        if (length < FileHeader.Length && expected.StartsWith(header[..length]))
            return false;
        if (LogTail.FindDataEnd(file, 0) == 0)
            return false;

        throw Damaged(path, 0, "it does not begin with a log header");
    }
}
