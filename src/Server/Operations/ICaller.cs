using Coordination.Protocol;
using Coordination.Server.Watches;

namespace Coordination.Server.Operations;

/// <summary>The sender of a request: a connection with its session and identities.</summary>
internal interface ICaller
{
    long SessionId { get; }

    /// <summary>The connection's identities, including its IP address.</summary>
    Identities Identities { get; }

    /// <summary>The owner of the connection's watches.</summary>
    Watcher Watcher { get; }

    /// <summary>The error to return if the session may not own ephemeral znodes, or <see cref="ErrorCode.Ok"/> if it may.</summary>
    ErrorCode OwnershipError { get; }

    /// <summary>
    /// The maximum size of a reply body in bytes: the connection's output limit minus its unsent output. The limit exists because one
    /// buffer holds all of a connection's unsent output, and overflowing that buffer would stop the server.
    /// </summary>
    long MaxReplyBytes { get; }

    /// <summary>Asks for space for a list of children outside <see cref="MaxReplyBytes"/>. Flush the reply's writer first.</summary>
    bool TryReserveListing(long bytes) => false;
}
