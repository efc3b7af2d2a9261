using System.Net;
using System.Security.Authentication;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>
/// A <see cref="PolledConnection"/> with an established TLS session. Its buffers and counters hold plain text, so all limits apply
/// unchanged. In addition, it keeps at most one incomplete record of input and one encrypted chunk of output.
/// </summary>
/// <param name="tls">A detached stream, which this connection owns.</param>
internal sealed class PolledTlsConnection(
    int descriptor, IPEndPoint remoteAddress, IConnectionEvents events, LingeringClose lingering, Action<int> closing, Action released,
    TlsStream tls, ClientCertificate? certificate)
    : PolledConnection(descriptor, remoteAddress, events, lingering, closing, released)
{
    /// <summary>What TLS 1.3 adds to a record without padding: the header, the content type and the authentication tag.</summary>
    private const int RecordOverhead = 5 + 1 + 16;

    private const int FullRecord = (16 << 10) + RecordOverhead;
    private const int MaxRead = 256 << 10;
    private const int Failed = -1;

    private readonly bool _isOverheadKnown = tls.SslProtocol == SslProtocols.Tls13;
    private bool _hasFailed;
    private bool _hasPartialRecord;

    /// <inheritdoc/>
    public override ClientCertificate? Certificate => certificate;

    /// <inheritdoc/>
    public override bool IsSecure => true;

    /// <inheritdoc/>
    public override bool HasInput => base.HasInput || _hasPartialRecord;

    /// <inheritdoc/>
    public override bool TrySetLowWaterMark(int bytes) => _isOverheadKnown && base.TrySetLowWaterMark(bytes == 1 ? 1 : bytes + RecordOverhead);

    /// <inheritdoc/>
    public override void UseSmallBuffers()
    {
        base.UseSmallBuffers();
        tls.SendsSmallRecords = true;
    }

    /// <inheritdoc/>
    public override void Preload(ReadOnlySpan<byte> bytes)
    {
        base.Preload(bytes);

        // The handshake may also have read records that it did not decrypt.
        Decrypt(ReadOnlyMemory<byte>.Empty);
    }

    /// <inheritdoc/>
    public override void Close()
    {
        if (!IsClosed && !_hasFailed)
            SendCloseNotify();
        base.Close();
    }

    /// <summary>Closes gracefully, because a peer that has sent its last request still sends a close_notify alert.</summary>
    public override void CloseFinished() => Close();

    /// <inheritdoc/>
    protected override int Receive(out int capacity)
    {
        // Reads grow with an incomplete frame. The buffer's free space is no guide, because plain text arrives only in whole records: a
        // small space would never fill, and a large one would overflow and double the buffer each time.
        int wanted = Math.Min(Received.Length, ReadTarget - Received.Length);
        capacity = Math.Clamp(wanted, FullRecord, MaxRead);
        byte[] ciphertext = BufferPool.Rent(capacity);
        int count = TcpSocket.Receive(Descriptor, ciphertext.AsSpan(0, capacity));
        if (count > 0)
            Decrypt(ciphertext.AsMemory(0, count));
        BufferPool.Return(ciphertext);
        return count;
    }

    /// <inheritdoc/>
    protected override int Transmit(ReadOnlyMemory<byte> bytes)
    {
        int count = _hasFailed ? Failed : SendEncrypted(bytes);
        if (count >= 0)
            return tls.MarkSent(count);
        if (count == TcpSocket.WouldBlock)
            return count;

        // A TLS session cannot continue after dropped bytes. The shutdown makes the next read report the failure.
        _hasFailed = true;
        TcpSocket.EndBothSides(Descriptor);
        return Failed;
    }

    /// <inheritdoc/>
    protected override void OnFrameTaken() => tls.CountFrame();

    /// <inheritdoc/>
    protected override void OnClosed() => tls.Dispose();

    /// <summary>Decrypts every complete record, because epoll does not report input that has left the socket.</summary>
    private void Decrypt(ReadOnlyMemory<byte> ciphertext)
    {
        try
        {
            tls.Feed(ciphertext);
            _hasPartialRecord = !ciphertext.IsEmpty;
            while (!HasEnded && tls.CanDecrypt())
            {
                int count = tls.Decrypt(GetReceiveSpace());
                MarkReceived(count);
                _hasPartialRecord = false;
                HasEnded = count == 0;
            }
        }
        catch (Exception e)
        {
            // Malformed input surfaces as many exception types, and none of them may stop the server.
            _hasFailed = true;
            HasEnded = true;
            ReportIfOutOfMemory(e, Events);
        }
    }

    private int SendEncrypted(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return TcpSocket.Send(Descriptor, tls.Encrypt(bytes));
        }
        catch (Exception e)
        {
            ReportIfOutOfMemory(e, Events);
            return Failed;
        }
    }

    private void SendCloseNotify()
    {
        try
        {
            _ = TcpSocket.Send(Descriptor, tls.EncryptClose());
        }
        catch (Exception)
        {
            // The peer still sees the end of the TCP stream, as it does if the socket has no space for the alert.
        }
    }
}
