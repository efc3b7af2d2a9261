using System.Buffers.Binary;
using System.IO.Hashing;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Writes one snapshot: the header, the caller's body, a checksum (seal), the digest and another checksum. The file is named
/// <c>tmp-snapshot.N</c> until it is durable, so a crash never leaves a partial snapshot. Disposing of the writer deletes an incomplete
/// file.
/// </summary>
internal sealed class SnapshotFileWriter : IDisposable
{
    /// <summary>The bytes written between flushes. One large flush at the end would delay the transaction log's fsyncs.</summary>
    public const int WriteOutLength = 512 * 1024;

    private const int BufferLength = 64 * 1024;
    private const int DigestVersion = 2;

    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly string _unfinished;
    private readonly string _name;
    private readonly Action<Zxid>? _completed;
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(BufferLength);
    private IDiskFile? _file;
    private readonly Adler32 _adler = new();
    private int _buffered;
    private long _written;
    private long _writtenOut;

    /// <summary>Begins the snapshot of the state after <paramref name="last"/>.</summary>
    /// <param name="completed">Called when the snapshot is durable.</param>
    /// <param name="name">The final file name, or null for the standard name.</param>
    public SnapshotFileWriter(IDisk disk, string directory, Zxid last, Action<Zxid>? completed = null, string? name = null)
    {
        _disk = disk;
        _directory = directory;
        _completed = completed;
        Last = last;
        _name = name ?? DataFileName.Snapshot(last);
        _unfinished = Path.Combine(directory, DataFileName.Unfinished(DataFileName.Snapshot(last)));
        _file = disk.Open(_unfinished, DiskOpenMode.Create);
        Span<byte> header = stackalloc byte[FileHeader.Length];
        FileHeader.WriteSnapshot(header);
        Append(header);
    }

    /// <summary>The last transaction in the snapshot, which determines its name.</summary>
    public Zxid Last { get; }

    public long Length => _written + _buffered;

    /// <summary>Appends bytes of the snapshot's body, which consists of the sessions, the ACL table, the znodes and a terminator.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        _adler.Append(bytes);
        while (bytes.Length > 0)
        {
            int count = Math.Min(bytes.Length, BufferLength - _buffered);
            bytes[..count].CopyTo(_buffer.AsSpan(_buffered));
            _buffered += count;
            bytes = bytes[count..];
            if (_buffered == BufferLength)
                WriteBuffer();
        }
    }

    /// <summary>Writes the trailer and makes the snapshot durable under its final name.</summary>
    /// <param name="digestZxid">The zxid at which the digest was computed, or zero if there is no digest.</param>
    /// <param name="digest">The tree's digest, version 2.</param>
    public void Complete(Zxid digestZxid, long digest)
    {
        Seal(digestZxid, digest);
        Publish();
    }

    /// <summary>The first step of <see cref="Complete"/>: writes the trailer. Up to here, a failed write affects only this file.</summary>
    public void Seal(Zxid digestZxid, long digest)
    {
        AppendSeal();
        Span<byte> block = stackalloc byte[20];
        BinaryPrimitives.WriteInt64BigEndian(block, digestZxid.Value);
        BinaryPrimitives.WriteInt32BigEndian(block[8..], DigestVersion);
        BinaryPrimitives.WriteInt64BigEndian(block[12..], digest);
        Append(block);
        AppendSeal();
        WriteBuffer();
    }

    /// <summary>The second step of <see cref="Complete"/>: makes the file durable under its final name.</summary>
    public void Publish()
    {
        _file!.Sync();
        _file.Dispose();
        _file = null;
        _disk.Rename(_unfinished, Path.Combine(_directory, _name));
        _disk.SyncDirectory(_directory);
        _completed?.Invoke(Last);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_file is null)
            return;

        _file.Dispose();
        _file = null;
        _disk.Delete(_unfinished);
    }

    // A seal is the checksum of all preceding bytes, followed by the string "/". That string cannot be mistaken for a znode, because the
    // root is stored with an empty path.
    private void AppendSeal()
    {
        Span<byte> seal = stackalloc byte[SnapshotFileReader.SealLength];
        BinaryPrimitives.WriteInt64BigEndian(seal, _adler.GetCurrentHashAsUInt32());
        BinaryPrimitives.WriteInt32BigEndian(seal[8..], 1);
        seal[12] = (byte)'/';
        Append(seal);
    }

    private void WriteBuffer()
    {
        _file!.Write(_buffer.AsSpan(0, _buffered), _written);
        _written += _buffered;
        _buffered = 0;
        if (_written - _writtenOut < WriteOutLength)
            return;

        _file.WriteOut(_writtenOut, _written - _writtenOut);
        _writtenOut = _written;
    }
}
