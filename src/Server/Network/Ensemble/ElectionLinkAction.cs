using Coordination.Protocol;

namespace Coordination.Server.Network.Ensemble;

/// <summary>The actions that <see cref="ElectionLinks"/> asks the transport to perform.</summary>
internal enum ElectionLinkActionKind
{
    /// <summary>Connect to the server and send the greeting.</summary>
    Open,

    /// <summary>Call <see cref="ElectionLinks.Reconnect"/> after a delay.</summary>
    Reconnect,

    /// <summary>Close the connection.</summary>
    Close,

    /// <summary>Start exchanging messages with the server over the connection.</summary>
    Use,

    /// <summary>Wake the connection's writer, because a message is waiting.</summary>
    Write,

    /// <summary>Report that connections to the server fail.</summary>
    Unreachable,

    /// <summary>Report that the server is reachable again.</summary>
    Reachable,
}

/// <param name="Server">The peer's id.</param>
/// <param name="Number">The connection's number, or for <see cref="ElectionLinkActionKind.Reconnect"/> the delay in milliseconds.</param>
/// <param name="Addresses">Addresses to try before the configured ones.</param>
internal readonly record struct ElectionLinkAction(
    ElectionLinkActionKind Kind, long Server, long Number = 0, IReadOnlyList<HostPort>? Addresses = null);
