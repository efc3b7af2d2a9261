using System.Buffers.Binary;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Peers;

/// <summary>A bounded buffer that passes a leader's snapshot from the event loop to the thread that loads it into a tree.</summary>
/// <param name="maxLength">The maximum length of a value.</param>
/// <param name="onCapacity">Runs on the loading thread when a full buffer has free space again.</param>
internal sealed class SnapshotFeed(int maxLength, Action onCapacity) : ISnapshotInput, IDisposable
{
    private const int MaxWaiting = 1 << 20;

    private readonly object _gate = new();
    private FrameBuffer _filling = new(64 << 10);
    private FrameBuffer _reading = new(64 << 10);
    private byte[] _value = new byte[4096];
    private int _position;
    private bool _isAwaited;
    private bool _hasAll;
    private bool _hasEnded;

    /// <summary>Whether the buffer has space for more bytes. If not, <c>onCapacity</c> is called once it has space again.</summary>
    public bool HasCapacity()
    {
        lock (_gate)
        {
            _isAwaited = _filling.Length >= MaxWaiting;
            return !_isAwaited;
        }
    }

    /// <summary>Adds received snapshot bytes. Called on the event loop.</summary>
    public void Add(ReadOnlySpan<byte> bytes, bool isLast)
    {
        lock (_gate)
        {
            bytes.CopyTo(_filling.GetSpan(bytes.Length));
            _filling.Advance(bytes.Length);
            _hasAll |= isLast;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Waits for the signature that the leader sends after the snapshot. Loading the tree does not read that far.</summary>
    /// <exception cref="OperationCanceledException">The snapshot was abandoned.</exception>
    public void WaitForEnd()
    {
        lock (_gate)
        {
            while (!_hasAll && !_hasEnded)
                Monitor.Wait(_gate);
            if (_hasEnded)
                throw new OperationCanceledException();
        }
    }

    /// <inheritdoc/>
    public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    /// <inheritdoc/>
    public long ReadInt64() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    /// <inheritdoc/>
    public string? ReadString()
    {
        ReadOnlySpan<byte> bytes = ReadSpan(out bool isNull);
        return isNull ? null : Encoding.UTF8.GetString(bytes);
    }

    /// <inheritdoc/>
    public byte[]? ReadBuffer()
    {
        ReadOnlySpan<byte> bytes = ReadSpan(out bool isNull);
        return isNull ? null : bytes.ToArray();
    }

    /// <inheritdoc/>
    public ReadOnlySpan<byte> ReadSpan(out bool isNull)
    {
        int length = ReadInt32();
        isNull = length < 0;
        if (length < -1 || length > maxLength)
            throw new JuteFormatException(JuteError.Oversized, 0,
                Invariant($"The snapshot contains a value of {length} bytes; the limit is {maxLength}."));
        return isNull ? [] : Take(length);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.Pulse(_gate);
        }
    }

    private ReadOnlySpan<byte> Take(int length)
    {
        if (_reading.Length - _position >= length)
        {
            _position += length;
            return _reading.WrittenSpan.Slice(_position - length, length);
        }

        if (_value.Length < length)
            _value = ByteArrays.Allocate(length);
        int filled = 0;
        while (filled < length)
        {
            int count = Math.Min(length - filled, _reading.Length - _position);
            _reading.WrittenSpan.Slice(_position, count).CopyTo(_value.AsSpan(filled));
            _position += count;
            filled += count;
            if (filled < length)
                Exchange();
        }

        return _value.AsSpan(0, length);
    }

    private void Exchange()
    {
        bool mustNotify;
        lock (_gate)
        {
            while (_filling.Length == 0 && !_hasAll && !_hasEnded)
                Monitor.Wait(_gate);
            if (_hasEnded)
                throw new OperationCanceledException();
            if (_filling.Length == 0)
                throw new JuteFormatException(JuteError.InvalidValue, 0, "The snapshot ends unexpectedly.");

            _reading.Clear();
            (_filling, _reading) = (_reading, _filling);
            _position = 0;
            mustNotify = _isAwaited;
            _isAwaited = false;
        }

        if (mustNotify)
            onCapacity();
    }
}
