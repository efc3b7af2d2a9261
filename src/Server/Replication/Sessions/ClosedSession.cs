using System.Net;

namespace Coordination.Server.Replication;

/// <summary>A session that ended without expiring. Expiry is reported as <see cref="TraceKind.SessionExpired"/>.</summary>
/// <param name="Reason">Why it ended, for the log.</param>
/// <param name="Client">The address of the client that closed it; null if the server ended it.</param>
internal readonly record struct ClosedSession(long Id, string Reason, IPEndPoint? Client = null)
{
    public static ClosedSession By(ClientLink link) => new(link.SessionId, "requested by its client", link.RemoteAddress);
}
