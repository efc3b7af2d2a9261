using System.Net.Sockets;
using System.Threading.Tasks.Sources;

namespace Coordination.Client;

/// <summary>
/// The stream under <see cref="System.Net.Security.SslStream"/>. It blocks during the TLS handshake, which has its own thread. Afterward it
/// never blocks: writes are buffered until <see cref="Send"/>, and a pending read completes in <see cref="Feed"/>. It does not own the
/// socket.
/// </summary>
internal sealed class CipherStream(Socket socket) : Stream, IValueTaskSource<int>
{
    private readonly ByteQueue _output = new();
    private ManualResetValueTaskSourceCore<int> _source;
    private Memory<byte>? _pendingRead;
    private bool _isNonBlocking;

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public int Pending => _output.Length;

    public void StopBlocking()
    {
        socket.Blocking = false;
        _isNonBlocking = true;
    }

    /// <summary>Completes the pending read from the socket. Returns false if no read is pending or the socket has no input.</summary>
    public bool Feed()
    {
        // The buffer can be empty, because SslStream uses a zero-byte read to wait for input.
        if (_pendingRead is not { } buffer)
            return false;

        int count = socket.Receive(buffer.Span, SocketFlags.None, out SocketError error);
        if (error == SocketError.WouldBlock)
            return false;

        // The reader continues inline and may start another read before SetResult returns.
        _pendingRead = null;
        if (error == SocketError.Success)
            _source.SetResult(count);
        else
            _source.SetException(new IOException(new SocketException((int)error).Message));
        return true;
    }

    /// <summary>Sends as much as the socket accepts. A full socket buffer is not an error.</summary>
    public SocketError Send()
    {
        while (_output.Length > 0)
        {
            int count = socket.Send(_output.Span, SocketFlags.None, out SocketError error);
            if (error == SocketError.WouldBlock)
                return SocketError.Success;
            if (error != SocketError.Success)
                return error;
            _output.Remove(count);
        }

        return SocketError.Success;
    }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        if (_isNonBlocking)
            throw new InvalidOperationException("Synchronous reads are supported only during the TLS handshake.");
        return socket.Receive(buffer);
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = socket.Receive(buffer.Span, SocketFlags.None, out SocketError error);
        if (error == SocketError.Success)
            return new(count);
        if (error != SocketError.WouldBlock)
            return ValueTask.FromException<int>(new IOException(new SocketException((int)error).Message));

        _pendingRead = buffer;
        _source.Reset();
        return new(this, _source.Version);
    }

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_isNonBlocking)
            _output.Append(buffer);
        else
            socket.Send(buffer);
    }

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Flush()
    {
        // Does nothing, because the thread that holds the I/O lock calls Send explicitly.
    }

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    int IValueTaskSource<int>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    private sealed class ByteQueue
    {
        private byte[] _bytes = new byte[16 * 1024];
        private int _start;
        private int _end;

        public int Length => _end - _start;

        public ReadOnlySpan<byte> Span => _bytes.AsSpan(_start, Length);

        public void Append(ReadOnlySpan<byte> more)
        {
            if (_bytes.Length - _end < more.Length)
            {
                byte[] target = Length + more.Length > _bytes.Length ? new byte[Math.Max(_bytes.Length * 2, Length + more.Length)] : _bytes;
                Span.CopyTo(target);
                (_end, _start, _bytes) = (Length, 0, target);
            }

            more.CopyTo(_bytes.AsSpan(_end));
            _end += more.Length;
        }

        public void Remove(int count)
        {
            _start += count;
            if (_start == _end)
                _start = _end = 0;
        }
    }
}
