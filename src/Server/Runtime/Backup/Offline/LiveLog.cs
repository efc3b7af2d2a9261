using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Backup;

/// <summary>Receives a log entry, which is valid only during the call. Returns false to end the scan.</summary>
internal delegate bool EntryVisitor(LogMark mark, ReadOnlySpan<byte> entry);

/// <summary>The zxid of a logged transaction, and its time in Unix milliseconds.</summary>
internal readonly record struct LogMark(Zxid Zxid, long Time)
{
    public RestorePoint ToPoint() => new(Zxid, DateTimeOffset.FromUnixTimeMilliseconds(Time));
}

/// <summary>
/// Searches log files that a server may still be writing. Each search reads only the files that it needs, so it is unaffected by damage in
/// other files or by the length of the history.
/// </summary>
/// <param name="files">The logs, oldest first.</param>
internal sealed class LiveLog(IDisk disk, List<(Zxid First, string Path)> files, int maxEntryLength, CancellationToken cancellationToken)
{
    /// <summary>Visits each transaction once, from the start of the file that would contain <paramref name="from"/>.</summary>
    /// <exception cref="CorruptLogException">A file is damaged before the place where the visitor stops.</exception>
    public void Scan(Zxid from, EntryVisitor visit)
    {
        Zxid last = Zxid.Zero;
        foreach ((_, string path) in files.Skip(files.FindLastIndex(file => file.First <= from)))
        {
            using LogSegmentReader reader = Open(path);
            if (!LogReader.HasHeader(reader.File, path))
                continue;

            LogReadStatus status;
            while ((status = reader.Read()) == LogReadStatus.Record)
            {
                cancellationToken.ThrowIfCancellationRequested();

                // Apache can log a transaction twice (ZOOKEEPER-4712).
                if (reader.Zxid <= last)
                    continue;
                last = reader.Zxid;
                if (!visit(new LogMark(last, LogRecord.TimeOf(reader.Entry)), reader.Entry))
                    return;
            }

            // If the server appends during the scan, the log looks damaged, because valid records follow what seemed to be its end. So read
            // the file again before reporting damage.
            if (LogTail.Classify(reader, status, last, maxEntryLength) is { Kind: LogTailKind.Damaged } verdict && !HasRecordAt(path, reader.Offset))
                throw new CorruptLogException(path, verdict.Offset, verdict.Reason, $"The last readable transaction before it is {last}");
        }
    }

    public LogMark? FindAtOrBefore(Zxid zxid)
    {
        LogMark? found = null;

        // Skip files without transactions, which remain when the creation of a log file was interrupted.
        Zxid from = files.FindLast(file => file.First <= zxid && LogReader.FirstTime(disk, file.Path, maxEntryLength) is not null).First;
        Scan(from, (mark, _) =>
        {
            found = mark.Zxid <= zxid ? mark : found;
            return mark.Zxid < zxid;
        });
        return found;
    }

    public LogMark? FindAtOrAfter(Zxid zxid)
    {
        LogMark? found = null;
        Scan(zxid, (mark, _) => (found = mark.Zxid >= zxid ? mark : null) is null);
        return found;
    }

    /// <summary>Finds the last transaction at or before a time, and the first transaction after that time.</summary>
    public (LogMark? Before, LogMark? After) FindAround(long time)
    {
        int low = 0;
        for (int high = files.Count; high - low > 1;)
        {
            int middle = (low + high) / 2;
            (low, high) = LogReader.FirstTime(disk, files[middle].Path, maxEntryLength) <= time ? (middle, high) : (low, middle);
        }

        (LogMark? Before, LogMark? After) found = default;
        Scan(files.Count > 0 ? files[low].First : Zxid.Zero, (mark, _) =>
        {
            found = mark.Time <= time ? (mark, null) : (found.Before, mark);
            return found.After is null;
        });
        return found;
    }

    private LogSegmentReader Open(string path) => new(disk.Open(path, DiskOpenMode.Read), maxEntryLength);

    private bool HasRecordAt(string path, long offset)
    {
        using LogSegmentReader reader = Open(path);
        while (reader.Read() == LogReadStatus.Record)
        {
            if (reader.Offset >= offset)
                return true;
        }

        return false;
    }
}
