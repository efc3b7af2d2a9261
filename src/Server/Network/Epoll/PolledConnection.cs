using System.Net;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>A connection of the <see cref="PollingTransport"/>. Used only on the polling thread.</summary>
/// <param name="descriptor">A socket that epoll watches in edge-triggered mode.</param>
/// <param name="lingering">Takes over the socket on a graceful close.</param>
/// <param name="closing">Runs when the connection ends, before its descriptor number can be reused.</param>
/// <param name="released">Runs when the descriptor is closed. A graceful close delays that.</param>
internal sealed class PolledConnection(
    int descriptor, IPEndPoint remoteAddress, IConnectionEvents events, LingeringClose lingering, Action<int> closing, Action released)
    : ClientConnection(remoteAddress)
{
    private bool _waitsForBytes;
    private bool _isClosed;

    /// <summary>
    /// Whether the socket is known to be empty: the last read did not fill its buffer, and epoll has reported nothing since. Skipping reads
    /// in that state halves the receive calls. The initial value is false, so that a new client's connect request is read at once if it has
    /// already arrived. Its session is then saved by the same fsync as the other writes of the current event loop iteration.
    /// </summary>
    private bool _isDrained;

    /// <summary>Whether epoll has reported a hang-up. Reading must then continue until a read returns no bytes.</summary>
    private bool _mayHaveEnded;

    /// <inheritdoc/>
    public override bool TrySetLowWaterMark(int bytes)
    {
        if (!_isClosed)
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
        if (_isClosed || HasEnded)
            return false;
        if (_isDrained)
            return WaitForBytes();

        Span<byte> space = GetReceiveSpace();
        int count = TcpSocket.Receive(descriptor, space);
        if (count == TcpSocket.WouldBlock)
            return WaitForBytes();

        _waitsForBytes = false;
        if (count <= 0)
            HasEnded = true;
        else
            MarkReceived(count);
        _isDrained = count > 0 && count < space.Length && !_mayHaveEnded;
        return true;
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
        ReadOnlySpan<byte> bytes = output.WrittenSpan;
        while (!_isClosed && !bytes.IsEmpty)
        {
            int count = TcpSocket.Send(descriptor, bytes);
            if (count >= 0)
            {
                bytes = bytes[count..];
                SentBytes += count;
                continue;
            }

            // After a send error, the unsent bytes are dropped. The next read reports the failure.
            if (count == TcpSocket.WouldBlock)
                KeepUnsent(bytes);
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

    private void End(Action<int> close)
    {
        if (!TryEnd())
            return;

        close(descriptor);
        released();
    }

    private bool TryEnd()
    {
        if (_isClosed)
            return false;

        _isClosed = true;
        ReleaseReceived();
        ReleaseUnsent();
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
            int count = TcpSocket.Send(descriptor, UnsentBytes);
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
