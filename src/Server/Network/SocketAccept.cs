using System.Net.Sockets;

namespace Coordination.Server.Network;

/// <summary>Accepts connections from a listener that another thread may close.</summary>
internal static class SocketAccept
{
    public static ValueTask<Socket> NextAsync(Socket listener, CancellationToken cancellationToken) =>
        OperatingSystem.IsWindows() ? IntoOwnSocketAsync(listener, cancellationToken) : listener.AcceptAsync(cancellationToken);

    /// <summary>
    /// On Windows, an accept fails if the listener is closed just after a peer has connected, and .NET leaves that connection open. The peer
    /// would wait for its timeout.
    /// </summary>
    private static async ValueTask<Socket> IntoOwnSocketAsync(Socket listener, CancellationToken cancellationToken)
    {
        Socket socket = new(listener.AddressFamily, listener.SocketType, listener.ProtocolType);
        try
        {
            return await listener.AcceptAsync(socket, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
