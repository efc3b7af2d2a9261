using System.Net;
using System.Net.Sockets;
using Coordination.Server.Storage;

namespace Coordination.Server.Network;

/// <summary>Reserves a loopback port with a socket that is bound but never listens, so that no other program gets it.</summary>
internal sealed class ReservedPort : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    /// <param name="port">The port, or 0 for a free one.</param>
    /// <exception cref="IOException">The port is in use.</exception>
    public ReservedPort(int port = 0)
    {
        try
        {
            // On Linux, ReuseAddress lets the server's listener bind the reserved port. On Windows, it would steal a port that is in use.
            if (NativeLinux.IsEnabled)
                _socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            _socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
        }
        catch (SocketException e)
        {
            _socket.Dispose();
            throw new IOException(Invariant($"Failed to bind to 127.0.0.1:{port}: {e.Message}"), e);
        }

        Port = ((IPEndPoint)_socket.LocalEndPoint!).Port;
    }

    public int Port { get; }

    /// <summary>
    /// Lets a listener bind the port. On Linux, the listener can share the port, so the reservation stays. Windows and macOS do not allow
    /// that, so the reservation is released. On macOS, a reservation would also make connections to a stopped server time out instead of
    /// being refused.
    /// </summary>
    public void AllowListener()
    {
        if (!NativeLinux.IsEnabled)
            _socket.Dispose();
    }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();
}
