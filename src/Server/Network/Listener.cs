using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Network;

/// <summary>A listening socket and the rules for admitting its connections.</summary>
/// <param name="Socket">The socket, from <see cref="Bind"/>.</param>
/// <param name="Accepted">Receives each admitted connection.</param>
internal sealed record Listener(Socket Socket, ConnectionCounter Counter, Action<ClientConnection> Accepted)
{
    /// <summary>
    /// The default length of the accept queue, which Linux caps at <c>somaxconn</c>. It is large, because with a full queue the kernel
    /// drops connections that their clients consider established.
    /// </summary>
    private const int DefaultBacklog = 4096;

    private const string PortKey = "Port";

    public IPEndPoint Endpoint { get; } = (IPEndPoint)Socket.LocalEndPoint!;

    /// <summary>Spare descriptors to release when an accept fails because the process has run out of them.</summary>
    public DescriptorReserve? Reserve { get; init; }

    /// <summary>A callback that takes over each socket accepted beyond the total connection limit. If null, they are reset.</summary>
    public Action<Socket, IPEndPoint>? Overflow { get; init; }

    /// <summary>Creates a listening socket. Accepted sockets inherit its options.</summary>
    /// <param name="endpoint">The address. Port 0 selects a free port.</param>
    /// <param name="name">The name of the port, for the error message.</param>
    /// <param name="backlog">The length of the accept queue, or null for the default.</param>
    /// <param name="keepAlive">Whether to enable TCP keep-alive.</param>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static Socket Bind(IPEndPoint endpoint, string name, int? backlog = null, bool keepAlive = false)
    {
        Socket? socket = null;
        try
        {
            socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
                socket.DualMode = true;
            if (keepAlive)
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.Bind(endpoint);
            socket.Listen(backlog ?? DefaultBacklog);
            return socket;
        }
        catch (SocketException e)
        {
            socket?.Dispose();
            throw new IOException($"Failed to bind to {endpoint}, the {name}: {e.Message}", e) { Data = { [PortKey] = name } };
        }
    }

    /// <summary>Returns the name of the port that <see cref="Bind"/> failed on, or null for another exception.</summary>
    public static string? RefusedPort(Exception exception) => exception.Data[PortKey] as string;
}
