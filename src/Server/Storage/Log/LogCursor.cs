using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Iterates over the entries of several log files, the last of which may be growing. It reads only durable transactions. At a damaged or
/// torn record it silently moves to the next file, so the caller must check the zxids for gaps. Zxids cannot reveal a gap before a
/// new epoch, so the cursor ends if one follows such a record.
/// </summary>
/// <param name="from">The zxid to seek to. The cursor starts at or before it, so the caller may have to skip earlier entries.</param>
/// <param name="upTo">The last transaction to return. It must be durable, or absent from the files.</param>
internal sealed class LogCursor(
    IDisk disk, IReadOnlyList<(Zxid First, string Path)> files, LogIndex index, Zxid from, Zxid upTo, int maxEntryLength) : IDisposable
{
    private LogSegmentReader? _reader;
    private int _next;
    private bool _isAfterDamage;

    public Zxid Zxid { get; private set; }

    /// <summary>The current entry. Valid until the cursor moves.</summary>
    public ReadOnlySpan<byte> Entry => _reader is null ? [] : _reader.Entry;

    /// <summary>Advances to the next entry. Returns false at the end of the range.</summary>
    /// <exception cref="CorruptLogException">A file is not a log.</exception>
    /// <exception cref="DiskException">A file is gone, or cannot be read.</exception>
    public bool MoveNext()
    {
        while (Zxid < upTo)
        {
            if (_reader is null)
            {
                if (_next == files.Count || files[_next].First > upTo)
                    return false;
                Open(files[_next++]);
                continue;
            }

            LogReadStatus status = _reader.Read();
            if (status == LogReadStatus.Record)
            {
                if (_reader.Zxid > upTo)
                    return false;
                if (_isAfterDamage && _reader.Zxid.Epoch > Zxid.Epoch)
                    return false;

                // Skip a transaction that an Apache server logged twice. See LogReader.
                if (_reader.Zxid <= Zxid)
                    continue;
                (Zxid, _isAfterDamage) = (_reader.Zxid, false);
                index.Add(files[_next - 1].First, Zxid, _reader.Offset, _reader.NextOffset);
                return true;
            }

            _isAfterDamage |= status == LogReadStatus.Padding ? HidesEndOfEpoch(_reader) : status != LogReadStatus.EndOfFile;
            CloseFile();
        }

        return false;
    }

    /// <inheritdoc/>
    public void Dispose() => CloseFile();

    /// <summary>Whether data follows what looks like padding. The padding is read only where zxids could not reveal the gap.</summary>
    private bool HidesEndOfEpoch(LogSegmentReader reader)
    {
        bool precedesNewEpoch = _next < files.Count && files[_next].First.Epoch > Zxid.Epoch;
        return precedesNewEpoch && LogTail.FindDataEnd(reader.File, reader.Offset) > reader.Offset;
    }

    private void CloseFile()
    {
        _reader?.Dispose();
        _reader = null;
    }

    private void Open((Zxid First, string Path) file)
    {
        _reader = new LogSegmentReader(disk.Open(file.Path, DiskOpenMode.Read), maxEntryLength);
        if (!LogReader.HasHeader(_reader.File, file.Path))
            CloseFile();
        else if (index.Find(file.First, from < upTo ? from : upTo) is { } known)
            _reader.SkipTo(known.Zxid, known.Offset);
    }
}
