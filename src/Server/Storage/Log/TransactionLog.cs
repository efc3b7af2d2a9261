using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

/// <summary>
/// Writes the transaction log. As in Apache, every startup begins a new file and never appends to an earlier one. After a failed write or
/// fsync it rejects all further operations, because the state on disk is unknown.
/// </summary>
internal sealed class TransactionLog : IDisposable
{
    // A staging buffer above this size is released after use, because such large batches are rare.
    private const int KeptBuffer = 4 * 1024 * 1024;

    // Once this many bytes are buffered, start writing them, so that disk I/O overlaps with checksumming and copying the rest of the batch.
    private const int EarlyWriteBytes = 256 * 1024;

    private readonly IDisk _disk;
    private readonly StorageOptions _options;
    private LogSegmentWriter? _segment;
    private byte[] _staging = GC.AllocateUninitializedArray<byte>(64 * 1024);
    private int _staged;
    private bool _hasFailed;

    /// <summary>Continues the log after <paramref name="last"/>.</summary>
    public TransactionLog(IDisk disk, StorageOptions options, Zxid last)
    {
        _disk = disk;
        _options = options;
        Last = last;
    }

    /// <summary>The last transaction appended.</summary>
    public Zxid Last { get; private set; }

    /// <summary>Known positions of records, for readers on any thread.</summary>
    public LogIndex Index { get; } = new();

    /// <summary>The number of records in the current file.</summary>
    public long RecordsSinceRoll { get; private set; }

    /// <summary>The number of bytes in the current file, excluding padding.</summary>
    public long BytesSinceRoll => _segment?.Position ?? 0;

    /// <summary>
    /// Writes the entries in order. They are durable only after <see cref="Flush"/>. A batch larger than
    /// <see cref="LogTail.MaxUnsyncedBytes"/> is also synced in parts, because the detection of torn writes relies on that limit.
    /// </summary>
    public void Append(LogBatch batch)
    {
        RequireUsable();
        _hasFailed = true;
        ReadOnlySpan<byte> bytes = batch.Bytes.WrittenSpan;
        foreach (LogEntrySpan span in batch.Entries)
            Stage(span.Zxid, bytes.Slice(span.Offset, span.Length));
        WriteStaged();
        _hasFailed = false;
    }

    /// <summary>Makes everything appended durable.</summary>
    /// <exception cref="DiskSyncException">Fatal.</exception>
    public void Flush()
    {
        RequireUsable();
        _hasFailed = true;
        SyncSegment();
        _hasFailed = false;
    }

    /// <summary>Ends the current file. The next append begins a new one.</summary>
    public void Roll()
    {
        Flush();
        _hasFailed = true;
        _segment?.Finish();
        _segment?.Dispose();
        _segment = null;
        RecordsSinceRoll = 0;
        _hasFailed = false;
    }

    /// <summary>Sets <see cref="Last"/> after the logs were truncated or replaced. Call it between a roll and an append.</summary>
    public void Continue(Zxid last)
    {
        RequireUsable();
        if (_segment is not null)
            throw new InvalidOperationException("The log cannot be modified while a log file is open for writing.");
        Last = last;
    }

    /// <summary>Closes the file without writing or syncing.</summary>
    public void Dispose()
    {
        _hasFailed = true;
        _segment?.Dispose();
        _segment = null;
    }

    private void Stage(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (!IsSuccessor(Last, zxid))
            throw new InvalidOperationException($"Transaction {zxid} cannot follow {Last} in the log.");
        if (entry.Length < LogRecord.MinEntryLength || LogRecord.ZxidOf(entry) != zxid)
            throw new InvalidOperationException($"The entry for transaction {zxid} has no matching header.");
        if (entry.Length > _options.MaxEntryLength)
            throw new InvalidOperationException(
                Invariant($"Transaction {zxid} is {entry.Length} bytes long; entries larger than {_options.MaxEntryLength} bytes cannot be read ")
                + "back.");

        int length = entry.Length + LogRecord.Overhead;
        _segment ??= new LogSegmentWriter(_disk, _options.LogFiles, zxid, _options.PreAllocSizeKiB);
        long unsynced = _segment.Unsynced + _staged;
        if (unsynced > 0 && unsynced + length > LogTail.MaxUnsyncedBytes)
        {
            WriteStaged();
            SyncSegment();
        }

        if (_staging.Length < _staged + length)
        {
            byte[] larger = ByteArrays.Allocate(Math.Max(_staging.Length * 2, _staged + length));
            _staging.CopyTo(larger, 0);
            _staging = larger;
        }

        long offset = _segment.Position + _staged;
        Index.Add(_segment.First, zxid, offset, offset + length);
        _staged += LogRecord.Write(_staging.AsSpan(_staged), entry);
        Last = zxid;
        RecordsSinceRoll++;
        if (_staged >= EarlyWriteBytes && _options.ForceSync)
        {
            WriteStaged();
            _segment.StartWriteback();
        }
    }

    private void WriteStaged()
    {
        if (_staged == 0)
            return;

        _segment!.Append(_staging.AsSpan(0, _staged));
        _staged = 0;
        if (_staging.Length > KeptBuffer)
            _staging = GC.AllocateUninitializedArray<byte>(64 * 1024);
    }

    private void SyncSegment()
    {
        if (_segment is { Unsynced: > 0 } segment)
            segment.Sync(_options.ForceSync);
    }

    /// <summary>Whether one zxid can follow another. Zxids are consecutive within an epoch, and any later epoch may follow.</summary>
    public static bool IsSuccessor(Zxid previous, Zxid next) => next == previous.Next || next.Epoch > previous.Epoch;

    private void RequireUsable()
    {
        if (_hasFailed)
            throw new InvalidOperationException("The log is closed, or an earlier write or fsync failed and its state on disk is unknown.");
    }
}
