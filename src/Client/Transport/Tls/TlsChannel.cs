using System.Net.Security;
using System.Net.Sockets;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// A TLS channel that neither blocks the I/O thread nor needs the thread pool, so that the session survives thread pool starvation. Only
/// the handshake blocks, because it may read files or call the application. The channel does not own the socket.
/// </summary>
internal sealed class TlsChannel : IDisposable
{
    private readonly byte[] _ciphertext = new byte[32 * 1024];
    private readonly Socket _socket;
    private readonly TlsStream _tls;
    private bool _isSocketDrained;

    private TlsChannel(Socket socket)
    {
        _socket = socket;
        _tls = new(new HandshakeStream(socket));
    }

    public bool HasOutput => _tls.HasOutput;

    /// <summary>Whether input is buffered here, so that <see cref="Receive"/> has a result although the socket is not readable.</summary>
    public bool HoldsInput { get; private set; }

    /// <summary>The ciphertext that has arrived since the handshake.</summary>
    public long ReceivedBytes { get; private set; }

    /// <summary>Whether the last <see cref="Receive"/> took all the input that had arrived.</summary>
    public bool IsDrained => _isSocketDrained && !HoldsInput;

    /// <summary>
    /// Performs the handshake, and blocks until it ends or the socket is disposed. The application's callbacks can throw any exception.
    /// </summary>
    public static TlsChannel Open(Socket socket, SslClientAuthenticationOptions options)
    {
        socket.Blocking = true;
        var channel = new TlsChannel(socket);
        try
        {
            channel._tls.AuthenticateAsClient(options);
            channel._tls.Detach();
            socket.Blocking = false;
            return channel;
        }
        catch
        {
            channel.Dispose();
            throw;
        }
    }

    /// <summary>Reads like a non-blocking socket, with at most one system call.</summary>
    /// <exception cref="IOException">The input is not valid TLS.</exception>
    public int Receive(Memory<byte> target, out SocketError error)
    {
        error = SocketError.Success;
        if (!_tls.CanDecrypt())
        {
            int received = _socket.Receive(_ciphertext.AsSpan(), SocketFlags.None, out error);
            if (error != SocketError.Success || received == 0)
                return 0;

            ReceivedBytes += received;
            _isSocketDrained = received < _ciphertext.Length;
            _tls.Feed(_ciphertext.AsMemory(0, received));
        }

        if (!_tls.CanDecrypt())
        {
            error = SocketError.WouldBlock;
            return 0;
        }

        int count = _tls.Decrypt(target);
        HoldsInput = _tls.CanDecrypt();
        return count;
    }

    /// <summary>Sends like a non-blocking socket. The next call must start with the bytes that this call did not report as sent.</summary>
    /// <exception cref="IOException">The TLS session has failed.</exception>
    public int Send(ReadOnlyMemory<byte> bytes, out SocketError error)
    {
        int count = _socket.Send(_tls.Encrypt(bytes), SocketFlags.None, out error);
        return error == SocketError.Success ? _tls.MarkSent(count) : 0;
    }

    /// <inheritdoc/>
    public void Dispose() => _tls.Dispose();

    /// <summary>
    /// Waits for input before it reads. On Unix, a read that must wait adds the socket to the runtime's event queue permanently, and every
    /// later response would wake the runtime's socket thread and the thread pool.
    /// </summary>
    private sealed class HandshakeStream(Socket socket) : NetworkStream(socket, ownsSocket: false)
    {
        // Disposing a socket waits for a poll on it, and does not interrupt the poll on every platform.
        private static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(100);

        // In a derived class, NetworkStream sends reads into a span here too.
        public override int Read(byte[] buffer, int offset, int count)
        {
            bool isReadable = false;
            while (!isReadable)
                isReadable = Socket.Poll(PollTime, SelectMode.SelectRead);
            return base.Read(buffer, offset, count);
        }
    }
}
