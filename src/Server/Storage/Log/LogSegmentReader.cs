using Coordination.Protocol;

namespace Coordination.Server.Storage;

internal enum LogReadStatus
{
    /// <summary>A record with a matching checksum and its end marker.</summary>
    Record,

    /// <summary>The file ends where the last record ended.</summary>
    EndOfFile,

    /// <summary>The record's length field is zero. This is padding if only zeros follow.</summary>
    Padding,

    /// <summary>The file ends inside the record.</summary>
    Short,

    /// <summary>The record has its full length, but its last byte is not the end marker.</summary>
    NoEndMarker,

    /// <summary>The record has its full length and its end marker, but the checksum does not match.</summary>
    BadChecksum,

    /// <summary>The record's length field is outside the valid range.</summary>
    BadLength,
}

/// <summary>
/// Reads one log file record by record. It only reports what it finds: <see cref="LogTail"/> decides whether a bad record is a torn write
/// or damage.
/// </summary>
internal sealed class LogSegmentReader(IDiskFile file, int maxEntryLength) : IDisposable
{
    private const int MinBuffer = 64 * 1024;
    private readonly long _fileLength = file.Length;
    private byte[] _buffer = BufferPool.Rent(MinBuffer);
    private long _bufferOffset;
    private int _bufferLength;
    private int _entryStart;
    private int _entryLength;

    public IDiskFile File => file;

    /// <summary>The offset of the last record read, whether valid or not.</summary>
    public long Offset { get; private set; } = FileHeader.Length;

    /// <summary>The offset of the next record. After a bad record, it is derived from that record's length.</summary>
    public long NextOffset { get; private set; } = FileHeader.Length;

    /// <summary>Whether the last entry read matches its checksum, even if the end marker is missing.</summary>
    public bool ChecksumMatches { get; private set; }

    /// <summary>
    /// Whether the last record read is intact except that its end marker is some other nonzero byte. An interrupted write leaves either the
    /// correct marker or a zero, so this record was written completely and counts as valid. Recovery repairs the marker, because Apache's
    /// reader would stop at it.
    /// </summary>
    public bool HasChangedMarker { get; private set; }

    /// <summary>The entry last read; valid until the next read.</summary>
    public ReadOnlySpan<byte> Entry => _buffer.AsSpan(_entryStart, _entryLength);

    public Zxid Zxid => LogRecord.ZxidOf(Entry);

    /// <summary>Reads the record at an offset, and continues from there.</summary>
    public LogReadStatus ReadAt(long offset)
    {
        NextOffset = offset;
        return Read();
    }

    /// <summary>Reads the record at <see cref="NextOffset"/>.</summary>
    public LogReadStatus Read()
    {
        Offset = NextOffset;
        ChecksumMatches = false;
        HasChangedMarker = false;
        _entryLength = 0;
        if (Offset >= _fileLength)
            return LogReadStatus.EndOfFile;
        if (!Fill(LogRecord.PrefixLength))
            return LogReadStatus.Short;

        (long checksum, int length) = LogRecord.ReadPrefix(_buffer.AsSpan((int)(Offset - _bufferOffset)));
        if (length == 0)
            return LogReadStatus.Padding;
        if (length < LogRecord.MinEntryLength || length > maxEntryLength)
            return length > 0 && Offset + length + LogRecord.Overhead > _fileLength ? LogReadStatus.Short : LogReadStatus.BadLength;

        NextOffset = Offset + length + LogRecord.Overhead;
        if (NextOffset > _fileLength || !Fill(length + LogRecord.Overhead))
            return LogReadStatus.Short;

        _entryStart = (int)(Offset - _bufferOffset) + LogRecord.PrefixLength;
        ChecksumMatches = LogRecord.Matches(checksum, _buffer.AsSpan(_entryStart, length));
        HasChangedMarker = ChecksumMatches && _buffer[_entryStart + length] is not (LogRecord.EndMarker or 0);
        if (HasChangedMarker)
            _buffer[_entryStart + length] = LogRecord.EndMarker;
        if (_buffer[_entryStart + length] != LogRecord.EndMarker)
            return LogReadStatus.NoEndMarker;
        if (!ChecksumMatches)
            return LogReadStatus.BadChecksum;

        _entryLength = length;
        return LogReadStatus.Record;
    }

    /// <summary>Seeks to an offset, but only if the record there has the given zxid.</summary>
    public void SkipTo(Zxid zxid, long offset)
    {
        long next = NextOffset;
        NextOffset = offset;
        NextOffset = Read() == LogReadStatus.Record && Zxid == zxid ? offset : next;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        file.Dispose();
        if (_buffer.Length > 0)
            BufferPool.Return(_buffer);
        _buffer = [];
    }

    private bool Fill(int length)
    {
        if (Offset >= _bufferOffset && Offset + length <= _bufferOffset + _bufferLength)
            return true;

        // Keep the part of the record that is already buffered, so that no byte is read twice.
        int kept = Offset < _bufferOffset ? 0 : (int)Math.Max(0, _bufferOffset + _bufferLength - Offset);
        byte[] target = length > _buffer.Length ? BufferPool.Rent(length) : _buffer;
        _buffer.AsSpan(_bufferLength - kept, kept).CopyTo(target);
        if (target != _buffer)
            BufferPool.Return(_buffer);

        (_buffer, _bufferOffset, _bufferLength) = (target, Offset, kept);
        _bufferLength += file.Read(_buffer.AsSpan(kept), Offset + kept);
        return _bufferLength >= length;
    }
}
