using System.Buffers.Binary;
using Coordination.Protocol;
using Snappier;

namespace Coordination.Server.Storage;

/// <summary>
/// Decompresses the format of snappy-java's <c>SnappyOutputStream</c>, which Apache ZooKeeper uses: a header, then raw Snappy blocks, each
/// prefixed with its big-endian length. Unlike standard Snappy framing, it has no checksum, but the snapshot inside has one. Owns
/// <c>source</c>.
/// </summary>
internal sealed class SnappyBlockStream(Stream source) : Stream
{
    private const int HeaderLength = 16;

    /// <summary>
    /// The largest block accepted, so that a damaged length cannot cause a large allocation. Apache writes 32 KiB blocks.
    /// </summary>
    private const int MaxBlockLength = 1 << 20;

    private byte[] _compressed = [];
    private byte[] _block = [];
    private ReadOnlyMemory<byte> _unread;
    private bool _hasHeader;

    public static ReadOnlySpan<byte> Magic => [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0];

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <exception cref="InvalidDataException">The file is damaged or truncated.</exception>
    public override int Read(Span<byte> buffer)
    {
        while (_unread.IsEmpty)
        {
            if (!TryReadBlock())
                return 0;
        }

        int count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            source.Dispose();
        base.Dispose(disposing);
    }

    private static Span<byte> Reserve(ref byte[] buffer, int length)
    {
        if (length is < 0 or > MaxBlockLength)
            throw new InvalidDataException(Invariant($"a Snappy block has the length {length}; the limit is {MaxBlockLength} bytes"));
        if (buffer.Length < length)
            buffer = ByteArrays.Allocate(length);
        return buffer.AsSpan(0, length);
    }

    private bool TryReadBlock()
    {
        Span<byte> header = stackalloc byte[HeaderLength];
        if (!_hasHeader && (Fill(header) < HeaderLength || !header.StartsWith(Magic)))
            throw new InvalidDataException("the Snappy header is missing");
        _hasHeader = true;

        int count = Fill(header[..sizeof(int)]);
        if (count == 0)
            return false;

        Span<byte> compressed = count == sizeof(int) ? Reserve(ref _compressed, BinaryPrimitives.ReadInt32BigEndian(header)) : [];
        if (compressed.IsEmpty || Fill(compressed) < compressed.Length)
            throw new InvalidDataException("a Snappy block is incomplete");

        int length = Snappy.Decompress(compressed, Reserve(ref _block, Snappy.GetUncompressedLength(compressed)));
        _unread = _block.AsMemory(0, length);
        return true;
    }

    private int Fill(Span<byte> buffer) => source.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
}
