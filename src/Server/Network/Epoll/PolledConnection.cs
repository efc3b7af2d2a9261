using System.Net;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>A connection of the <see cref="PollingTransport"/>. Used only on the polling thread.</summary>
/// <param name="descriptor">A socket that epoll watches in edge-triggered mode.</param>
/// <param name="lingering">Takes over the socket on a graceful close.</param>
/// <param name="closing">Runs when the connection ends, before its descriptor number can be reused.</param>
/// <param name="released">Runs when the descriptor is closed. A graceful close delays that.</param>
internal class PolledConnection(
    int descriptor, IPEndPoint remoteAddress, IConnectionEvents events, LingeringClose lingering, Action<int> closing, Action released)
    : ClientConnection(remoteAddress)
{
    private bool _waitsForBytes;

    /// <summary>
    /// Whether the socket is known to be empty: the last read did not fill its buffer, and epoll has reported nothing since. Skipping reads
    /// in that state halves the receive calls. The initial value is false, so that a new client's connect request is read at once if it has
    /// already arrived. Its session is then saved by the same fsync as the other writes of the current event loop iteration.
    /// </summary>
    private bool _isDrained;

    /// <summary>Whether epoll has reported a hang-up. Reading must then continue until a read returns no bytes.</summary>
    private bool _mayHaveEnded;

    protected int Descriptor => descriptor;

    protected IConnectionEvents Events => events;

    protected bool IsClosed { get; private set; }

    /// <summary>Adds the input that a handshake has read ahead. Call it once, before the first read.</summary>
    public virtual void Preload(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            Span<byte> space = GetReceiveSpace();
            int count = Math.Min(space.Length, bytes.Length);
            bytes[..count].CopyTo(space);
            MarkReceived(count);
            bytes = bytes[count..];
        }
    }

    /// <inheritdoc/>
    public override bool TrySetLowWaterMark(int bytes)
    {
        if (!IsClosed)
            TcpSocket.SetLowWaterMark(descriptor, bytes);
        return true;
    }

    /// <inheritdoc/>
    public override void ExpectBytes() => _isDrained = false;

    public void Ready(uint what)
    {
        if (IsSending && (what & (Epoll.Out | Epoll.Broken)) != 0)
            ContinueSending();
        if ((what & (Epoll.In | Epoll.Broken)) == 0)
            return;

        if ((what & Epoll.In) != 0)
            Arrivals++;

        _isDrained = false;
        _mayHaveEnded |= (what & Epoll.Broken) != 0;
        if (_waitsForBytes)
            events.Readable(this);
    }

    /// <inheritdoc/>
    public override bool Read()
    {
        if (IsClosed || HasEnded)
            return false;
        if (_isDrained)
            return WaitForBytes();

        int count = Receive(out int capacity);
        if (count == TcpSocket.WouldBlock)
            return WaitForBytes();

        _waitsForBytes = false;
        if (count <= 0)
            HasEnded = true;
        _isDrained = count > 0 && count < capacity && !_mayHaveEnded;
        return true;
    }

    /// <inheritdoc/>
    public override bool PollEnd()
    {
        ExpectBytes();
        Read();
        return HasEnded;
    }

    /// <inheritdoc/>
    public override void EndRead()
    {
        if (_waitsForBytes)
            Read();
    }

    /// <inheritdoc/>
    public override void Send(FrameBuffer output)
    {
        ReadOnlyMemory<byte> bytes = output.WrittenMemory;
        while (!IsClosed && !bytes.IsEmpty)
        {
            int count = Transmit(bytes);
            if (count >= 0)
            {
                bytes = bytes[count..];
                SentBytes += count;
                continue;
            }

            // After a send error, the unsent bytes are dropped. The next read reports the failure.
            if (count == TcpSocket.WouldBlock)
                KeepUnsent(output, bytes.Length);
            break;
        }

        output.Clear();
    }

    /// <inheritdoc/>
    public override void Close()
    {
        if (TryEnd())
            lingering.Begin(descriptor, released);
    }

    /// <inheritdoc/>
    public override void CloseFinished() => End(TcpSocket.Close);

    /// <inheritdoc/>
    public override void Abort() => End(TcpSocket.Reset);

    /// <summary>Ends the connection so that its owner's next read reports the end.</summary>
    public void Shutdown()
    {
        if (!IsClosed)
            TcpSocket.EndBothSides(descriptor);
    }

    /// <summary>Reads the socket once, and appends to <see cref="ClientConnection.Received"/>.</summary>
    /// <param name="capacity">The number of bytes that were requested from the socket.</param>
    /// <returns>The result of <see cref="TcpSocket.Receive"/>.</returns>
    protected virtual int Receive(out int capacity)
    {
        Span<byte> space = GetReceiveSpace();
        capacity = space.Length;
        int count = TcpSocket.Receive(descriptor, space);
        if (count > 0)
            MarkReceived(count);
        return count;
    }

    /// <summary>Writes to the socket once. Unless it fails, the next call starts with the bytes that remain.</summary>
    /// <returns>The number of bytes that are completely sent, <see cref="TcpSocket.WouldBlock"/>, or another negative number on failure.</returns>
    protected virtual int Transmit(ReadOnlyMemory<byte> bytes) => TcpSocket.Send(descriptor, bytes.Span);

    protected virtual void OnClosed()
    {
    }

    private void End(Action<int> close)
    {
        if (!TryEnd())
            return;

        close(descriptor);
        released();
    }

    private bool TryEnd()
    {
        if (IsClosed)
            return false;

        IsClosed = true;
        ReleaseReceived();
        ReleaseUnsent();
        OnClosed();
        closing(descriptor);
        return true;
    }

    private bool WaitForBytes()
    {
        _waitsForBytes = true;
        TrimReceived();
        return false;
    }

    private void ContinueSending()
    {
        while (Unsent > 0)
        {
            int count = Transmit(UnsentBytes);
            if (count == TcpSocket.WouldBlock)
            {
                TrimUnsent();
                return;
            }

            if (count < 0)
                break;
            MarkSent(count);
        }

        ReleaseUnsent();
        events.Writable(this);
    }
}
