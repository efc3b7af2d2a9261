using System.Buffers;
using System.Buffers.Binary;

namespace Coordination.Protocol;

/// <summary>
/// A pooled, growable, contiguous buffer for building length-prefixed frames. The length is written when the frame ends, so a record is
/// serialized once and does not have to be measured first.
/// </summary>
/// <remarks>This type is not thread-safe. Dispose it to return its memory to the pool.</remarks>
internal sealed class FrameBuffer : IBufferWriter<byte>, IDisposable
{
    private const int MinTrimmed = 64 << 10;

    /// <summary>The largest capacity that <see cref="Shrink"/> keeps.</summary>
    private static readonly int MaxKept = (int)Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 128, 1 << 20, 1 << 29);

    private byte[] _bytes;
    private int _length;

    /// <summary>Initializes a new buffer with memory rented from the pool.</summary>
    /// <param name="initialCapacity">The initial capacity, in bytes. It must be at least 1.</param>
    public FrameBuffer(int initialCapacity = 512)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(initialCapacity);
        _bytes = BufferPool.Rent(initialCapacity);
    }

    /// <summary>Gets the number of bytes written.</summary>
    public int Length => _length;

    /// <summary>Gets the bytes written. The span is valid until the next write.</summary>
    public ReadOnlySpan<byte> WrittenSpan => _bytes.AsSpan(0, _length);

    /// <summary>Gets the bytes written. The memory is valid until the next write.</summary>
    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, _length);

    /// <summary>Starts a frame by reserving space for its length prefix.</summary>
    /// <returns>The position to pass to <see cref="EndFrame"/> or <see cref="Truncate"/>.</returns>
    public int BeginFrame()
    {
        int mark = _length;
        Grow(sizeof(int));
        _length += sizeof(int);
        return mark;
    }

    /// <summary>Ends a frame by writing the length of its body into the space reserved at <paramref name="mark"/>.</summary>
    /// <param name="mark">The position that <see cref="BeginFrame"/> returned.</param>
    public void EndFrame(int mark) =>
        BinaryPrimitives.WriteInt32BigEndian(_bytes.AsSpan(mark), _length - mark - sizeof(int));

    /// <summary>Overwrites four previously written bytes, for example with a count that was not known in advance.</summary>
    /// <param name="offset">The offset of the first byte.</param>
    /// <param name="value">The value to write, in big-endian order.</param>
    public void PatchInt32(int offset, int value) => BinaryPrimitives.WriteInt32BigEndian(_bytes.AsSpan(offset, sizeof(int)), value);

    /// <summary>Discards all bytes from offset <paramref name="length"/> onward.</summary>
    /// <param name="length">The number of bytes to keep.</param>
    public void Truncate(int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, _length);
        _length = length;
    }

    /// <summary>Discards the contents and keeps the memory.</summary>
    public void Clear() => _length = 0;

    /// <summary>
    /// Discards the contents and returns memory in excess of <paramref name="capacity"/> to the pool. The buffer remains usable.
    /// </summary>
    /// <param name="capacity">The capacity to keep, in bytes.</param>
    public void Shrink(int capacity)
    {
        _length = 0;
        capacity = Math.Min(capacity, MaxKept);
        if (_bytes.Length <= capacity * 2)
            return;

        byte[] larger = _bytes;
        _bytes = BufferPool.Rent(capacity);
        BufferPool.Return(larger);
    }

    /// <inheritdoc/>
    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, _bytes.Length - _length);
        _length += count;
    }

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Grow(Math.Max(sizeHint, 1));
        return _bytes.AsMemory(_length);
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Grow(Math.Max(sizeHint, 1));
        return _bytes.AsSpan(_length);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        byte[] bytes = _bytes;
        _bytes = [];
        _length = 0;
        if (bytes.Length > 0)
            BufferPool.Return(bytes);
    }

    /// <summary>Keeps the content, but releases a large array that is mostly unused.</summary>
    internal void TrimExcess()
    {
        if (_bytes.Length > Math.Max(4L * _length, MinTrimmed))
            MoveTo(BufferPool.Rent(Math.Max(_length, 1)));
    }

    /// <summary>Makes space for this many more bytes, without rounding a large array up to a power of two.</summary>
    internal void GrowExactly(int space)
    {
        if (_bytes.Length - _length < space)
            MoveTo(BufferPool.RentExactly(checked(_length + space)));
    }

    /// <summary>Empties the buffer and gives its array to the caller, who must return it to the <see cref="BufferPool"/>.</summary>
    internal byte[] Detach()
    {
        byte[] bytes = _bytes;
        (_bytes, _length) = (BufferPool.Rent(1), 0);
        return bytes;
    }

    private void MoveTo(byte[] target)
    {
        WrittenSpan.CopyTo(target);
        BufferPool.Return(_bytes);
        _bytes = target;
    }

    private void Grow(int space)
    {
        if (_bytes.Length - _length >= space)
            return;

        // The array is empty only after Dispose, and an array rented after Dispose would never be returned to the pool.
        ObjectDisposedException.ThrowIf(_bytes.Length == 0, this);
        int wanted = (int)Math.Min(Array.MaxLength, Math.Max((long)_bytes.Length * 2, (long)_length + space));
        MoveTo(BufferPool.Rent(Math.Max(wanted, checked(_length + space))));
    }
}
