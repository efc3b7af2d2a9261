using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

/// <summary>The requested entries are no longer in the log files, so the member that needs them must receive a snapshot.</summary>
internal sealed class HistoryPurgedException(string message) : StorageException(message);

/// <summary>Decides whether a lagging member receives entries from the log files or a snapshot.</summary>
internal static class HistoryFiles
{
    /// <summary>Log entries up to this total size are always sent in preference to a snapshot, however small the snapshot is.</summary>
    public const long AlwaysCheap = 256 * 1024;

    /// <summary>
    /// Finds the last log entry at or before <paramref name="after"/>, and checks that no entries are missing after it. Zxids reveal a gap
    /// within an epoch but not between epochs, so a change of epoch is accepted only from <paramref name="trusted"/> onward.
    /// </summary>
    /// <param name="cursor">The logs after the member's last transaction. List them before reading <paramref name="trusted"/>.</param>
    /// <param name="after">The lagging member's last transaction.</param>
    /// <param name="upTo">The transaction at which the in-memory history begins. It must be durable.</param>
    /// <param name="trusted">A transaction in this member's history after which the files have no gap.</param>
    /// <param name="maxBytes">The size above which a snapshot is cheaper than the entries.</param>
    /// <returns>The entry's zxid, or null if a snapshot is cheaper or required.</returns>
    public static Zxid? Locate(LogCursor cursor, Zxid after, Zxid upTo, Zxid trusted, long maxBytes)
    {
        try
        {
            return Scan(cursor, after, upTo, trusted, maxBytes);
        }
        catch (Exception error) when (error is CorruptLogException or DiskException)
        {
            // A log file was purged or is damaged. This is not fatal, because the leader can send a snapshot of its tree instead.
            return null;
        }
    }

    private static Zxid? Scan(LogCursor cursor, Zxid after, Zxid upTo, Zxid trusted, long maxBytes)
    {
        Zxid? floor = trusted <= after ? trusted : null;
        Zxid previous = trusted;
        bool hasBegun = false;
        long bytes = 0;
        while (cursor.MoveNext())
        {
            Zxid zxid = cursor.Zxid;
            if (zxid <= after)
            {
                if (floor is null || zxid > floor)
                    floor = zxid;
                continue;
            }

            if (floor is not { } start)
                return null;
            if (!hasBegun)
                previous = start;
            hasBegun = true;
            bool isNext = zxid == previous.Next || (zxid.Epoch > previous.Epoch && previous >= trusted);
            bytes += cursor.Entry.Length + LogRecord.Overhead;
            if (!isNext || bytes > maxBytes)
                return null;
            previous = zxid;
        }

        return (hasBegun ? previous : floor) == upTo ? floor : null;
    }
}

/// <summary>
/// Reads a range of the history from the log files in batches. It pins the files that it needs, because the log may grow, roll and be
/// purged meanwhile. Not thread-safe.
/// </summary>
internal sealed class HistoryReader : IDisposable
{
    private readonly LogCursor _cursor;
    private readonly LogPin _pin;
    private readonly Zxid _upTo;
    private readonly Zxid _trusted;

    /// <param name="upTo">The last entry to read.</param>
    /// <param name="trusted">The zxid after which the files have no gap. Read it after the files are listed and pinned.</param>
    public HistoryReader(LogCursor cursor, LogPin pin, Zxid upTo, Zxid trusted)
    {
        _cursor = cursor;
        _pin = pin;
        _upTo = upTo;
        _trusted = trusted;
    }

    /// <summary>The last entry returned.</summary>
    public Zxid Last => _pin.After;

    /// <summary>Adds about <paramref name="bytes"/> bytes of entries, and at least one entry, to the batch.</summary>
    /// <returns>Whether more entries remain.</returns>
    /// <exception cref="HistoryPurgedException">
    /// The entries were purged because the member lagged too far, or the files changed.
    /// </exception>
    public bool Read(LogBatch batch, int bytes)
    {
        int limit = batch.Bytes.Length + bytes;
        try
        {
            while (batch.Bytes.Length < limit && Last < _upTo)
            {
                if (_pin.IsBroken)
                    throw new HistoryPurgedException($"The entries after {Last} are no longer kept.");
                MoveNext();
                batch.Add(_cursor.Zxid, _cursor.Entry);
                _pin.After = _cursor.Zxid;
            }
        }
        catch (Exception error) when (error is CorruptLogException or DiskException)
        {
            throw new HistoryPurgedException($"Cannot read the entries after {Last}: {error.Message}");
        }

        return Last < _upTo;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _cursor.Dispose();
        _pin.Dispose();
    }

    private void MoveNext()
    {
        Zxid after = Last;
        do
        {
            if (!_cursor.MoveNext())
                throw new HistoryPurgedException($"The entries after {after} are not in the log files.");
        }
        while (_cursor.Zxid <= after);

        // Check for gaps, because the files may have been purged or damaged since they were located. Zxids cannot reveal a gap between
        // epochs, so accept a change of epoch only from the trusted zxid onward.
        if (_cursor.Zxid != after.Next && (_cursor.Zxid.Epoch <= after.Epoch || after < _trusted))
            throw new HistoryPurgedException($"The log files have a gap: {_cursor.Zxid} follows {after}.");
    }
}
