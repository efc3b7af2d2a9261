using System.Net;
using Coordination.Protocol;

namespace Coordination.Server.Network.PeerChecks;

/// <summary>Receives what the election transport learns about other members, for the peer check. Called on any thread.</summary>
internal interface IElectionObserver
{
    /// <summary>Adds this member's announcement of the peer check to an outgoing notification.</summary>
    ElectionNotification Stamp(in ElectionNotification notification);

    /// <summary>Answers an incoming connection if it is a peer check. Call it after TLS and before reading the greeting.</summary>
    /// <returns>True if it was a check, and the caller must close it. Otherwise no bytes were consumed.</returns>
    Task<bool> TryAnswerAsync(PeerStream stream, CancellationToken cancellationToken);

    /// <summary>An authenticated incoming connection has claimed an id, which may be this member's own.</summary>
    void Greeted(long server, IPEndPoint remote);

    /// <summary>An attempt to open an election connection has ended.</summary>
    /// <param name="failure">The address and the cause, or null if the greeting was sent.</param>
    void Dialed(long server, string? failure);

    /// <summary>A connection has become the one that carries the server's notifications.</summary>
    void Connected(long server, PeerStream stream);

    void Received(long server, PeerStream stream, in ElectionNotification notification);

    void Closed(long server, PeerStream stream);
}
