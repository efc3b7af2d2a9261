using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Server.Network;

/// <summary>
/// A plaintext or TLS connection to another member. A handshake can look ahead with <see cref="FillAsync"/>, and later reads first return
/// the bytes that it did not consume.
/// </summary>
internal sealed class PeerStream(Stream inner, IPEndPoint remote) : Stream
{
    private const int InitialBuffer = 4096;

    private byte[] _buffer = new byte[InitialBuffer];
    private int _start;
    private int _end;

    public IPEndPoint Remote => remote;

    /// <summary>The underlying stream, whose input continues after <see cref="Buffered"/>.</summary>
    public Stream Inner => inner;

    public bool IsEncrypted => inner is SslStream;

    /// <summary>The peer's validated certificate, or null if it presented none.</summary>
    public X509Certificate2? Certificate { get; init; }

    public ReadOnlySpan<byte> Buffered => _buffer.AsSpan(_start, _end - _start);

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public void Consume(int count) => _start += count;

    /// <summary>Receives more bytes. The buffer grows only with received data, never with a length that the peer announces.</summary>
    /// <returns>False if the peer has closed the connection.</returns>
    public async ValueTask<bool> FillAsync(CancellationToken cancellationToken)
    {
        Buffered.CopyTo(_buffer);
        (_start, _end) = (0, _end - _start);
        if (_end == _buffer.Length)
            Array.Resize(ref _buffer, 2 * _buffer.Length);
        int count = await inner.ReadAsync(_buffer.AsMemory(_end), cancellationToken);
        _end += count;
        return count > 0;
    }

    /// <summary>Receives until <paramref name="count"/> bytes are buffered.</summary>
    /// <returns>False if the peer closed the connection first.</returns>
    public async ValueTask<bool> FillToAsync(int count, CancellationToken cancellationToken)
    {
        while (_end - _start < count)
        {
            if (!await FillAsync(cancellationToken))
                return false;
        }

        return true;
    }

    /// <summary>Ends a TLS session and waits until the peer has closed the connection.</summary>
    public async Task ShutdownAsync(CancellationToken cancellationToken)
    {
        if (inner is SslStream tls)
            await StreamLinger.SendCloseNotifyAsync(tls);
        while (await FillAsync(cancellationToken))
            _start = _end;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _start == _end ? inner.ReadAsync(buffer, cancellationToken) : new ValueTask<int>(Replay(buffer.Span));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) =>
        _start == _end ? inner.Read(buffer, offset, count) : Replay(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(buffer, cancellationToken);

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        inner.WriteAsync(buffer, offset, count, cancellationToken);

    public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

    public override void Write(ReadOnlySpan<byte> buffer) => inner.Write(buffer);

    public override void Flush() => inner.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            inner.Dispose();
        base.Dispose(disposing);
    }

    private int Replay(Span<byte> destination)
    {
        int count = Math.Min(destination.Length, _end - _start);
        Buffered[..count].CopyTo(destination);
        _start += count;
        return count;
    }
}
