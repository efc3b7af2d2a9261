using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Storage;

/// <summary>The data after the body of a snapshot.</summary>
/// <param name="HasDigest">Whether a digest block exists and contains a digest.</param>
/// <param name="DigestZxid">The zxid at which the digest was computed.</param>
/// <param name="Digest">The tree's digest, version 2.</param>
/// <param name="LastZxid">The last zxid when Apache 3.9 finished writing the file. The zxid in the file name takes precedence.</param>
internal readonly record struct SnapshotTrailer(bool HasDigest, Zxid DigestZxid, long Digest, Zxid? LastZxid)
{
    /// <summary>Whether there is a digest block, even an empty one.</summary>
    public bool HasDigestBlock { get; init; }
}

/// <summary>
/// Reads one snapshot sequentially: the header on construction, the body on demand, and the checksums (seals) in <see cref="Complete"/>.
/// Every length is checked against a limit before memory is allocated.
/// </summary>
internal sealed class SnapshotFileReader : ISnapshotInput, IDisposable
{
    /// <summary>The size in bytes of a seal, which is a checksum followed by the length-prefixed string "/".</summary>
    public const int SealLength = 13;

    private const int BufferLength = 64 * 1024;
    private const int LastZxidLength = 8;
    private const int CurrentDigestVersion = 2;

    private readonly string _path;
    private readonly Stream _source;
    private readonly int _maxLength;
    private byte[] _buffer = GC.AllocateUninitializedArray<byte>(BufferLength);
    private int _position;
    private int _hashed;
    private int _end;
    private long _before;
    private readonly Adler32 _adler = new();

    /// <summary>Opens the file and reads its header.</summary>
    /// <exception cref="CorruptSnapshotException">The file does not begin with a snapshot header.</exception>
    public SnapshotFileReader(IDisk disk, string path, int maxLength)
    {
        _path = path;
        _maxLength = maxLength;
        _source = Decompress(disk.Open(path, DiskOpenMode.Read));
        try
        {
            if (FileHeader.ReadMagic(Take(FileHeader.Length)) != FileHeader.SnapshotMagic)
                throw new CorruptSnapshotException(path, 0, "it does not begin with a snapshot header");
        }
        catch
        {
            _source.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public long SizeHint => _source is DiskFileStream ? _source.Length : 0;

    /// <summary>The current position in the uncompressed snapshot.</summary>
    public long Offset => _before + _position;

    /// <inheritdoc/>
    public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    /// <inheritdoc/>
    public long ReadInt64() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    /// <inheritdoc/>
    public string? ReadString()
    {
        int length = ReadLength();
        return length < 0 ? null : Encoding.UTF8.GetString(Take(length));
    }

    /// <inheritdoc/>
    public byte[]? ReadBuffer()
    {
        int length = ReadLength();
        return length < 0 ? null : Take(length).ToArray();
    }

    /// <inheritdoc/>
    public ReadOnlySpan<byte> ReadSpan(out bool isNull)
    {
        int length = ReadLength();
        isNull = length < 0;
        return isNull ? [] : Take(length);
    }

    /// <summary>Verifies the checksum after the snapshot's body, and reads the trailer.</summary>
    public SnapshotTrailer Complete()
    {
        CheckSeal();
        bool hasDigest = false;
        Zxid digestZxid = Zxid.Zero;
        long digest = 0;
        Zxid? lastZxid = null;
        bool hasDigestBlock = Remaining() is > 0 and not (LastZxidLength + SealLength);
        if (hasDigestBlock)
        {
            digestZxid = new Zxid(ReadInt64());
            int version = ReadInt32();
            if (version < CurrentDigestVersion)
                _ = ReadString();
            else
                digest = ReadInt64();
            hasDigest = version == CurrentDigestVersion && digestZxid > Zxid.Zero;
            CheckSeal();
        }

        if (Remaining() == LastZxidLength + SealLength)
        {
            lastZxid = new Zxid(ReadInt64());
            CheckSeal();
        }

        return new SnapshotTrailer(hasDigest, digestZxid, digest, lastZxid) { HasDigestBlock = hasDigestBlock };
    }

    /// <summary>Verifies the final checksum, which covers the whole file, so that damage is detected before anything is loaded.</summary>
    /// <returns>False if <paramref name="shouldAbandon"/> stopped the check.</returns>
    public bool Verify(Func<bool>? shouldAbandon = null)
    {
        while (Fill(SealLength + 1))
        {
            if (shouldAbandon?.Invoke() == true)
                return false;
            _position = _end - SealLength;
        }

        if (_end - _position < SealLength)
            throw Corrupt("it is too short to be a snapshot");
        CheckSeal();
        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _source.Dispose();

    /// <summary>Returns the uncompressed content of a snapshot file. The suffix of its name selects the format.</summary>
    public static Stream Decompress(IDiskFile file) => Path.GetExtension(file.Path) switch
    {
        ".gz" => new GZipStream(new DiskFileStream(file), CompressionMode.Decompress),
        ".snappy" => new SnappyBlockStream(new DiskFileStream(file)),
        _ => new DiskFileStream(file),
    };

    private void CheckSeal()
    {
        Hash();
        long expected = _adler.GetCurrentHashAsUInt32();
        long offset = Offset;
        long found = ReadInt64();
        if (found != expected)
            throw new CorruptSnapshotException(_path, offset,
                $"the stored checksum is {found:x}, but the computed checksum is {expected:x}");
        if (ReadInt32() != 1 || Take(1)[0] != (byte)'/')
            throw new CorruptSnapshotException(_path, offset, "the checksum is not followed by the \"/\" marker");
    }

    private int ReadLength()
    {
        int length = ReadInt32();
        return length >= -1 && length <= _maxLength ? length : throw Corrupt(
            Invariant($"a value has the length {length}; the limit is {_maxLength} bytes"));
    }

    /// <summary>The number of unread bytes in the file. It is exact only when no more than a trailer's worth is left.</summary>
    private int Remaining()
    {
        Fill(BufferLength / 2);
        return _end - _position;
    }

    private ReadOnlySpan<byte> Take(int length)
    {
        if (!Fill(length))
            throw Corrupt("the file ends unexpectedly");
        _position += length;
        return _buffer.AsSpan(_position - length, length);
    }

    /// <summary>Buffers at least the given number of unread bytes. Returns false if the file ends first.</summary>
    private bool Fill(int length)
    {
        if (_end - _position >= length)
            return true;

        Hash();
        byte[] target = length <= _buffer.Length ? _buffer : ByteArrays.Allocate(length);
        _buffer.AsSpan(_position, _end - _position).CopyTo(target);
        _before += _position;
        _end -= _position;
        _position = 0;
        _hashed = 0;
        _buffer = target;
        while (_end < length)
        {
            int count = ReadSource();
            if (count == 0)
                return false;
            _end += count;
        }

        return true;
    }

    private int ReadSource()
    {
        try
        {
            return _source.Read(_buffer, _end, _buffer.Length - _end);
        }
        catch (InvalidDataException error)
        {
            throw Corrupt($"it cannot be decompressed ({error.Message})");
        }
    }

    private void Hash()
    {
        _adler.Append(_buffer.AsSpan(_hashed, _position - _hashed));
        _hashed = _position;
    }

    private CorruptSnapshotException Corrupt(string reason) => new(_path, Offset, reason);
}
