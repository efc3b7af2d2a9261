using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>
/// A connection of the <see cref="StreamTransport"/>. The event loop reads and writes the stream directly. An operation that must wait
/// completes in a callback that only notifies the loop, so a request allocates no task and its reply needs no thread switch.
/// </summary>
internal sealed class StreamConnection : ClientConnection
{
    /// <summary>
    /// The maximum size of one write. A stream reports progress only when a write completes, so a very large write would make a peer that
    /// is still reading look stalled.
    /// </summary>
    private const int MaxWrite = 256 << 10;

    private const int Failed = -1;
    private const int Pending = -2;

    private readonly Socket _socket;
    private readonly Stream _stream;
    private readonly IConnectionEvents _events;
    private readonly Action _onRead;
    private readonly Action _onWritten;
    private readonly TaskCompletionSource<bool> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ConfiguredValueTaskAwaitable<int>.ConfiguredValueTaskAwaiter _read;
    private ConfiguredValueTaskAwaitable.ConfiguredValueTaskAwaiter _write;
    private ReadStage _stage;
    private volatile int _readResult;
    private long _receivedBytes;
    private int _writeLength;
    private bool _hasWriteFailed;

    /// <param name="secured">The stream. It must support one pending read and one pending write, including reads of zero bytes.</param>
    public StreamConnection(Socket socket, SecuredStream secured, IPEndPoint remoteAddress, IConnectionEvents events)
        : base(remoteAddress)
    {
        _socket = socket;
        _stream = secured.Stream;
        _events = events;
        Certificate = secured.Certificate;
        if (_stream is NetworkStream)
            socket.Blocking = false;
        _onRead = () =>
        {
            CompleteRead();
            if (!IsClosed)
                events.Readable(this);
        };
        _onWritten = () =>
        {
            CompleteWrite();
            if (!IsClosed)
                events.Writable(this);
        };
    }

    private enum ReadStage
    {
        Idle,

        /// <summary>A zero-byte read is waiting for data, so that an idle connection needs no buffer.</summary>
        Waiting,

        /// <summary>A read into the receive buffer is pending, so the buffer must not move. It normally completes at once.</summary>
        Filling,
    }

    /// <inheritdoc/>
    public override ClientCertificate? Certificate { get; }

    /// <inheritdoc/>
    public override bool IsSecure => _stream is SslStream;

    /// <inheritdoc/>
    public override long Arrivals
    {
        get
        {
            try
            {
                return _receivedBytes + _socket.Available;
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return _receivedBytes;
            }
        }
    }

    private bool IsClosed => _closed.Task.IsCompleted;

    /// <summary>Waits for the first byte without consuming it. Call it only before the event loop has the connection.</summary>
    /// <returns>The byte, or -1 at the end of the stream.</returns>
    public async Task<int> PeekAsync(CancellationToken cancellationToken)
    {
        MarkReceived(await _stream.ReadAsync(GetReceiveSpace().AsMemory(), cancellationToken));
        return Received.IsEmpty ? -1 : Received[0];
    }

    /// <inheritdoc/>
    public override bool Read()
    {
        if (IsClosed || HasEnded)
            return false;

        if (_stage == ReadStage.Idle)
            BeginRead(ReadStage.Waiting, Memory<byte>.Empty);
        int count = _readResult;
        if (_stage == ReadStage.Waiting && count == 0)
        {
            BeginRead(ReadStage.Filling, GetReceiveSpace());
            count = _readResult;
        }

        if (count == Pending)
        {
            TrimReceived();
            return false;
        }

        _stage = ReadStage.Idle;
        HasEnded = count <= 0;
        if (!HasEnded)
        {
            MarkReceived(count);
            _receivedBytes += count;
        }

        return true;
    }

    /// <inheritdoc/>
    public override void EndRead()
    {
        if (_stage != ReadStage.Idle)
            Read();
    }

    /// <inheritdoc/>
    public override void UseSmallBuffers()
    {
        base.UseSmallBuffers();
        (_stream as TlsStream)?.SendsSmallRecords = true;
    }

    /// <inheritdoc/>
    public override void TrimReceived()
    {
        if (_stage != ReadStage.Filling)
            base.TrimReceived();
    }

    /// <inheritdoc/>
    public override void Send(FrameBuffer output)
    {
        ReadOnlySpan<byte> bytes = IsClosed ? [] : output.WrittenSpan;
        if (_stream is NetworkStream)
            bytes = SendDirectly(bytes);

        // Copy the bytes, because the caller reuses its buffer while the stream's write may still be pending.
        if (!bytes.IsEmpty)
        {
            KeepUnsent(output, bytes.Length);
            EndSend();
        }

        output.Clear();
    }

    /// <inheritdoc/>
    public override void EndSend()
    {
        while (IsSending)
        {
            MarkSent(_writeLength);
            _writeLength = 0;

            // After a send error, the unsent bytes are dropped. The next read reports the failure.
            if (_hasWriteFailed || Unsent == 0)
                ReleaseUnsent();
            else if (!TryWrite())
                return;
        }
    }

    /// <inheritdoc/>
    public override void Close() => End(isGraceful: true);

    /// <inheritdoc/>
    public override void Abort()
    {
        if (!IsClosed)
            _socket.Close(0);
        End(isGraceful: false);
    }

    /// <summary>Waits until the loop closes the connection, and completes a graceful close. The caller then disposes the stream.</summary>
    public async Task WaitForCloseAsync(CancellationToken cancellationToken)
    {
        if (await _closed.Task.WaitAsync(cancellationToken))
            await StreamLinger.RunAsync(_socket, _stream, cancellationToken);
    }

    /// <inheritdoc/>
    protected override void OnFrameTaken() => (_stream as TlsStream)?.CountFrame();

    private void End(bool isGraceful)
    {
        ReleaseReceived(isInUse: _stage == ReadStage.Filling);
        ReleaseUnsent(isInUse: true);
        _closed.TrySetResult(isGraceful);
    }

    private void BeginRead(ReadStage stage, Memory<byte> buffer)
    {
        _stage = stage;
        _readResult = Pending;
        try
        {
            _read = _stream.ReadAsync(buffer).ConfigureAwait(false).GetAwaiter();
        }
        catch (Exception e)
        {
            ReportIfOutOfMemory(e, _events);
            _readResult = Failed;
            return;
        }

        if (_read.IsCompleted)
            CompleteRead();
        else
            _read.UnsafeOnCompleted(_onRead);
    }

    /// <summary>Completes the pending read. A stream error, such as a reset or a bad TLS record, ends only this connection.</summary>
    private void CompleteRead()
    {
        try
        {
            _readResult = _read.GetResult();
        }
        catch (Exception e)
        {
            ReportIfOutOfMemory(e, _events);
            _readResult = Failed;
        }
    }

    /// <summary>Sends plain text without a copy, for as long as the socket accepts it.</summary>
    /// <returns>The bytes that remain.</returns>
    private ReadOnlySpan<byte> SendDirectly(ReadOnlySpan<byte> bytes)
    {
        try
        {
            while (!bytes.IsEmpty)
            {
                // Limit each send, because Windows would accept any length as long as its buffer has some free space.
                int count = _socket.Send(bytes[..Math.Min(bytes.Length, MaxWrite)], SocketFlags.None, out SocketError error);
                if (error != SocketError.Success)
                    break;
                bytes = bytes[count..];
                SentBytes += count;
            }

            return bytes;
        }
        catch (ObjectDisposedException)
        {
            return [];
        }
    }

    /// <returns>True if the write has completed. Otherwise <see cref="IConnectionEvents.Writable"/> is raised later.</returns>
    private bool TryWrite()
    {
        TrimUnsent();
        _writeLength = Math.Min(Unsent, MaxWrite);
        try
        {
            ReadOnlyMemory<byte> bytes = UnsentBytes.AsMemory(0, _writeLength);
            _write = (_stream is TlsStream tls ? tls.SendAsync(bytes) : _stream.WriteAsync(bytes)).ConfigureAwait(false).GetAwaiter();
        }
        catch (Exception e)
        {
            ReportIfOutOfMemory(e, _events);
            _hasWriteFailed = true;
            return true;
        }

        if (!_write.IsCompleted)
        {
            _write.UnsafeOnCompleted(_onWritten);
            return false;
        }

        CompleteWrite();
        return true;
    }

    private void CompleteWrite()
    {
        try
        {
            _write.GetResult();
        }
        catch (Exception e)
        {
            ReportIfOutOfMemory(e, _events);
            _hasWriteFailed = true;
        }
    }
}
