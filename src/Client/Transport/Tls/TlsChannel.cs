using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;

namespace Coordination.Client;

/// <summary>
/// A TLS channel that neither blocks the I/O thread nor needs the thread pool, so that the session survives thread pool starvation. Only
/// the handshake blocks, because it may read files or call the application.
/// </summary>
internal sealed class TlsChannel : IDisposable
{
    // The buffer for decrypted input. It has the maximum size of a TLS record.
    private readonly byte[] _plain = new byte[16 * 1024];
    private readonly CipherStream _cipher;
    private readonly SslStream _tls;
    private readonly Action _wake;
    private Task _reading = Task.CompletedTask;
    private bool _isReading;
    private int _start;
    private int _end;

    private TlsChannel(Socket socket, Action wake)
    {
        _cipher = new(socket);
        _tls = new(_cipher, leaveInnerStreamOpen: false);
        _wake = wake;
    }

    public int Pending => _cipher.Pending;

    /// <summary>Whether input may be buffered here although the socket is not readable.</summary>
    public bool MayHoldInput { get; private set; }

    /// <summary>
    /// Performs the handshake, and blocks until it ends or the socket is disposed. The application's callbacks can throw any exception.
    /// </summary>
    public static TlsChannel Open(Socket socket, SslClientAuthenticationOptions options, Action wake)
    {
        var channel = new TlsChannel(socket, wake);
        try
        {
            socket.Blocking = true;
            channel._tls.AuthenticateAsClient(options);
            channel._cipher.StopBlocking();
            return channel;
        }
        catch
        {
            channel.Dispose();
            throw;
        }
    }

    /// <summary>Reads like a non-blocking <see cref="Socket.Receive(Span{byte}, SocketFlags, out SocketError)"/>.</summary>
    /// <exception cref="IOException">The network failed, or the input is not valid TLS.</exception>
    public int Receive(Span<byte> target, out SocketError error)
    {
        error = SocketError.Success;
        if (_start == _end && !Fill())
        {
            MayHoldInput = false;
            error = SocketError.WouldBlock;
            return 0;
        }

        int count = Math.Min(target.Length, _end - _start);
        _plain.AsSpan(_start, count).CopyTo(target);
        _start += count;
        MayHoldInput = count > 0;
        return count;
    }

    public void Write(ReadOnlySpan<byte> bytes) => _tls.Write(bytes);

    public SocketError Send() => _cipher.Send();

    /// <inheritdoc/>
    public void Dispose() => _tls.Dispose();

    /// <summary>Starts or continues a read. Returns false if it is still pending.</summary>
    private bool Fill()
    {
        if (!_isReading)
        {
            _isReading = true;
            _reading = ReadAsync();
        }

        // Feed runs the pending read's continuation inline, which can complete _reading.
        while (!_reading.IsCompleted)
        {
            if (!_cipher.Feed())
                return false;
        }

        _isReading = false;
        if (_reading.Exception?.InnerException is { } failure)
            ExceptionDispatchInfo.Throw(failure);
        return true;
    }

    private async Task ReadAsync()
    {
        try
        {
            int count = await _tls.ReadAsync(_plain);
            (_start, _end) = (0, count);
        }
        finally
        {
            // Wake the I/O thread, in case the runtime completed this read on another thread.
            _wake();
        }
    }
}
