using System.Buffers;

namespace Coordination.Bench.Stubs;

/// <summary>A connection of the stub server that collects its input into whole frames.</summary>
internal abstract class ReceivingLink : StubLink, IDisposable
{
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(64 * 1024);
    private int _received;

    /// <summary>Reads once, and returns whether the connection is still open.</summary>
    public bool Receive(StubLoop loop)
    {
        if (_received == _buffer.Length)
            Array.Resize(ref _buffer, 2 * _buffer.Length);
        int? count = Read(_buffer.AsSpan(_received));
        _received += count ?? 0;
        int length = FramePrefix.LengthIn(_buffer.AsSpan(0, _received));
        if (length > 0)
        {
            loop.Take(this, _buffer.AsSpan(0, length));
            _buffer.AsSpan(length, _received - length).CopyTo(_buffer);
            _received -= length;
        }

        return count != 0;
    }

    public virtual void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        Output.Dispose();
    }

    /// <summary>Returns the number of bytes read, 0 at the end of the connection, or null if there is no input yet.</summary>
    protected abstract int? Read(Span<byte> buffer);
}
