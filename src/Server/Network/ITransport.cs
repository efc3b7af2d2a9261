using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Network;

/// <summary>
/// Turns accepted and dialed sockets into <see cref="ClientConnection"/>s, for clients and for members. <see cref="PollingTransport"/>
/// is the fast path on Linux. <see cref="StreamTransport"/> runs everywhere, and performs all handshakes.
/// </summary>
internal interface ITransport : IAsyncDisposable
{
    /// <summary>Takes ownership of a listener and starts accepting.</summary>
    void Listen(Listener listener);

    /// <summary>Takes ownership of a socket that is connected to another member. At most one callback runs, on any thread.</summary>
    /// <param name="opened">Receives the connection.</param>
    /// <param name="failed">Receives the reason why the socket was closed instead.</param>
    void Adopt(DialedSocket dialed, Action<ClientConnection> opened, Action<string> failed);

    /// <summary>Closes the listeners and aborts the connections that their owner has not closed.</summary>
    /// <param name="cancellationToken">Ends the short wait for connections that are closing gracefully.</param>
    Task StopAsync(CancellationToken cancellationToken);
}

/// <summary>A connected, non-blocking socket on which nothing was sent or received yet.</summary>
/// <param name="Remote">The address that was dialed.</param>
/// <param name="Server">The id of the member that is expected at that address.</param>
internal sealed record DialedSocket(Socket Socket, IPEndPoint Remote, long Server);
