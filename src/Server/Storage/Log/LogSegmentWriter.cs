using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Writes one log file. The file is created as <c>tmp-log.N</c> and renamed once its header and first records are durable. Apache refuses
/// to start if a log is shorter than its header, so a crash must never leave one.
/// </summary>
internal sealed class LogSegmentWriter : IDisposable
{
    // Like Apache, extend the file when fewer bytes than this remain, so that an append never changes the file's size.
    private const int GrowAhead = 4096;

    // A write to a sparse region makes the file system allocate and journal blocks before the fsync can finish. Filling the region with
    // zeros in advance pays that cost once for many fsyncs. The first fill is short, so that a small log stays small.
    private const int FirstZeros = 64 << 10;
    private const int MaxZeros = 512 << 10;

    // After a batch of this many bytes or more, the following region is not filled with zeros. One fill would cover at most one more batch
    // of that size, so it would cost more than it saves.
    private const int LargeWrite = MaxZeros / 2;

    private static readonly byte[] Zeros = new byte[FirstZeros];

    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly string _name;
    private readonly long _block;
    private IDiskFile _file;
    private PathAnchor? _anchor;
    private long _allocated;
    private long _zeroedTo;
    private int _nextZeros = FirstZeros;
    private bool _isExposed;

    /// <summary>Begins a file whose first record will be <paramref name="first"/>.</summary>
    public LogSegmentWriter(IDisk disk, string directory, Zxid first, int preAllocSizeKiB)
    {
        _disk = disk;
        _directory = directory;
        First = first;
        _name = DataFileName.Log(first);
        _block = preAllocSizeKiB * 1024L;
        _file = disk.Open(Path.Combine(directory, DataFileName.Unfinished(_name)), DiskOpenMode.Create);

        Span<byte> header = stackalloc byte[FileHeader.Length];
        FileHeader.WriteLog(header);
        Append(header);
    }

    public Zxid First { get; }

    /// <summary>The number of bytes written, including the header and excluding padding.</summary>
    public long Position { get; private set; }

    /// <summary>The number of bytes written since the last fsync.</summary>
    public long Unsynced { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (_block > 0 && Position + bytes.Length + GrowAhead >= _allocated)
        {
            long missing = Position + bytes.Length + GrowAhead - _allocated;
            _allocated = Math.Max(_allocated, FileHeader.Length) + ((missing / _block) + 1) * _block;
            _file.SetLength(_allocated);
        }

        _file.Write(bytes, Position);
        Position += bytes.Length;
        Unsynced += bytes.Length;
        if (Position > _zeroedTo && _block > 0 && Unsynced < LargeWrite)
            ZeroAhead();
    }

    /// <summary>Starts writing the unsynced bytes to the disk. Only <see cref="Sync"/> makes them durable.</summary>
    /// <exception cref="DiskSyncException">Fatal.</exception>
    public void StartWriteback() => _file.StartWriteback(Position - Unsynced, Unsynced);

    /// <summary>Makes all written data durable. The first call also gives the file its final name, durably.</summary>
    /// <param name="force">False skips the fsync, except on the first call.</param>
    /// <exception cref="DiskException">Fatal: the fsync failed, or the file was deleted, moved or replaced.</exception>
    public void Sync(bool force)
    {
        if (!_isExposed)
            Expose();
        else if (force)
            _file.SyncData();
        _anchor?.Require();
        Unsynced = 0;
    }

    /// <summary>Removes the padding. Call it after the last write.</summary>
    public void Finish()
    {
        if (_allocated > Position)
            _file.SetLength(Position);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _anchor?.Dispose();
        _file.Dispose();
    }

    private void ZeroAhead()
    {
        long end = Math.Min(Position + _nextZeros, _allocated);
        for (_zeroedTo = Position; _zeroedTo < end;)
        {
            int length = (int)Math.Min(Zeros.Length, end - _zeroedTo);
            _file.Write(Zeros.AsSpan(0, length), _zeroedTo);
            _zeroedTo += length;
        }

        _nextZeros = Math.Min(_nextZeros * 2, MaxZeros);
    }

    private void Expose()
    {
        _file.Sync();
        _file.Dispose();
        string path = Path.Combine(_directory, _name);
        _disk.Rename(Path.Combine(_directory, DataFileName.Unfinished(_name)), path);
        _disk.SyncDirectory(_directory);
        _file = _disk.Open(path, DiskOpenMode.ReadWrite);
        _anchor = _disk.Anchor(path);
        _isExposed = true;
    }
}
