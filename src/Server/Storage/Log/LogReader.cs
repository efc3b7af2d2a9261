using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>Receives one entry of the log; the bytes are valid during the call only.</summary>
internal delegate void LogEntryHandler(Zxid zxid, ReadOnlySpan<byte> entry);

/// <summary>Receives one record of a file: where it begins, and its entry, valid during the call only.</summary>
internal delegate void LogRecordHandler(long offset, ReadOnlySpan<byte> entry);

/// <summary>What one file holds.</summary>
/// <param name="Records">Transactions in it.</param>
/// <param name="First">The first.</param>
/// <param name="Last">The last.</param>
/// <param name="Tail">How it ends.</param>
/// <param name="IsEmpty">Its creation was interrupted: a start removes it.</param>
/// <param name="ChangedMarkers">How many records are whole but for their end marker.</param>
internal readonly record struct LogFileScan(long Records, Zxid First, Zxid Last, LogTailVerdict Tail, bool IsEmpty, int ChangedMarkers = 0);

/// <summary>What a scan found.</summary>
internal sealed class LogScan
{
    private readonly List<Zxid> _endsOfEpochs = [];

    /// <summary>The last record, or the zxid the scan began at.</summary>
    public Zxid Last { get; set; }

    /// <summary>Records behind the zxid the scan began at.</summary>
    public long Records { get; private set; }

    /// <summary>Records that were passed over, because their transactions had been there before.</summary>
    public long Repeats { get; set; }

    /// <summary>Files that have records, and where the last whole one of each begins.</summary>
    public List<(string Path, long LastRecord)> Files { get; } = [];

    /// <summary>Files that end in a torn write, and where the good part ends.</summary>
    public List<(string Path, LogTailVerdict Verdict)> Torn { get; } = [];

    /// <summary>End markers that have become other bytes, and where they stand.</summary>
    public List<(string Path, long Offset)> ChangedMarkers { get; } = [];

    /// <summary>Files that were created and never got a record.</summary>
    public List<string> Empty { get; } = [];

    /// <summary>The next transaction was found.</summary>
    public void Advance(Zxid next)
    {
        if (next.Epoch != Last.Epoch)
            _endsOfEpochs.Add(Last);
        Last = next;
        Records++;
    }

    /// <summary>Whether the history so far has a transaction. Inside an epoch it has no gaps, so the ends of epochs tell.</summary>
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
/// Reads the log files of a directory as one sequence. It accepts whatever Apache's reader accepts, and refuses where Apache would silently
/// hide acknowledged transactions: behind a missing end marker in the middle, and across a gap. Each transaction is handed out once, though a
/// follower of Apache's that loses its leader while it catches up may log it twice (ZOOKEEPER-4712).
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

    /// <summary>The log files in order, from the one on that the transaction behind <paramref name="after"/> may be in.</summary>
    public List<(Zxid First, string Path)> FilesBehind(Zxid after)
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

    /// <summary>Goes through files entry by entry, also while the log grows.</summary>
    public LogCursor OpenCursor(List<(Zxid First, string Path)> files, Zxid upTo) => new(disk, files, upTo, maxEntryLength);

    /// <summary>Reads one file by itself, from its first record to its end.</summary>
    /// <param name="path">The file.</param>
    /// <param name="handler">Takes each record with the place where it begins.</param>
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

    /// <summary>Reads every record behind <paramref name="after"/>, checking frames and order.</summary>
    /// <exception cref="CorruptLogException">Damage that no interrupted write explains.</exception>
    public LogScan Read(Zxid after, LogEntryHandler? handler)
    {
        LogScan scan = new() { Last = after };
        foreach ((Zxid first, string path) in FilesBehind(after))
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
    /// With a name: every log begins with the transaction it is named after, and by the names is chosen what is read. One under another's
    /// name would be passed over, and the next log could take its place.
    /// </summary>
    private void ReadFile(LogSegmentReader reader, string path, Zxid after, LogScan scan, LogEntryHandler? handler, Zxid? named = null)
    {
        Zxid last = Zxid.Zero;
        long lastRecord = -1;
        LogReadStatus status;
        for (bool isFirst = true; (status = reader.Read()) == LogReadStatus.Record; isFirst = false)
        {
            last = reader.Zxid;
            lastRecord = reader.Offset;
            if (reader.HasChangedMarker)
                scan.ChangedMarkers.Add((path, reader.NextOffset - 1));
            if (isFirst && named is { } first && last != first)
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
                HandOver(handler, reader, path);
        }

        if (lastRecord >= 0)
            scan.Files.Add((path, lastRecord));
        LogTailVerdict verdict = LogTail.Judge(reader, status, last, maxEntryLength);
        if (verdict.Kind == LogTailKind.Damaged)
            throw Damaged(path, verdict.Offset, verdict.Reason);
        if (verdict.Kind == LogTailKind.Torn)
            scan.Torn.Add((path, verdict));
    }

    /// <summary>A record whose checksum is right and whose content means nothing: nobody can say what was acknowledged with it.</summary>
    private static void HandOver(LogEntryHandler handler, LogSegmentReader reader, string path)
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
            reason += $" ('{scan.Torn[^1].Path}' ends at offset {scan.Torn[^1].Verdict.Offset}: {scan.Torn[^1].Verdict.Reason})";
        return Damaged(path, offset, reason);
    }

    /// <summary>
    /// Says what is wrong and how to keep all that precedes it. A log without a record of its own has to go: a later start would take it for
    /// the one that holds what its name says, and pass over the log that does.
    /// </summary>
    private static CorruptLogException Damaged(string path, long offset, string reason)
    {
        string loss = offset > FileHeader.Length
            ? $"all later logs away and truncate this one: truncate -s {offset} '{path}'"
            : "this file and all later logs away.";
        return new CorruptLogException(
            path, offset, reason,
            $"Acknowledged transactions may be affected, so the server does not start. {RepairAdvice.ForMember} On a standalone server: "
            + "Restore the file from a backup. Or, to accept the loss of all transactions from that offset on, back up the directory, "
            + $"then move {loss}");
    }

    /// <summary>False for a file whose creation was interrupted: shorter than a header, or nothing but zeros.</summary>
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
