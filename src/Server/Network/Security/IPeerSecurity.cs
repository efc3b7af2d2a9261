using System.Net.Sockets;

namespace Coordination.Server.Network;

/// <summary>
/// Runs the TLS and SASL handshakes of the quorum port and the observer master port. Safe to call from any thread.
/// </summary>
/// <remarks>
/// A handshake has no time limit of its own: the caller cancels it. The returned stream owns the socket and supports one asynchronous
/// read and one asynchronous write at a time. A handshake that fails closes the socket and throws <see cref="IOException"/>, whose
/// message can be logged, or <see cref="OperationCanceledException"/>.
/// </remarks>
internal interface IPeerSecurity
{
    /// <summary>Whether connections need a handshake. If not, a transport may use its sockets directly.</summary>
    bool IsActive { get; }

    /// <summary>
    /// Authenticates a learner and checks the server id in its first packet. The returned stream still delivers that packet. A rejection is
    /// logged.
    /// </summary>
    Task<Stream> AcceptAsync(Socket socket, CancellationToken cancellationToken);

    /// <summary>Authenticates a connection to a leader or an observer master.</summary>
    /// <param name="server">The id of the server that the caller expects at the other end.</param>
    Task<Stream> ConnectAsync(Socket socket, long server, CancellationToken cancellationToken);
}
