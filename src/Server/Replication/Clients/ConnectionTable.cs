using System.Diagnostics.CodeAnalysis;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>The client connections, by id and by session. The replica closes connections only through this class.</summary>
internal sealed class ConnectionTable(ReplicaContext context, AppliedState applied)
{
    private const int MaxUserLength = 200;

    private readonly SortedDictionary<long, ClientLink> _links = [];
    private readonly Dictionary<long, ClientLink> _bySession = [];

    /// <summary>The connections in the order they were accepted, including those that wait to be closed.</summary>
    public IReadOnlyCollection<ClientLink> All => _links.Values;

    /// <summary>The sum of <see cref="Operations.Identities.ExcessBytes"/> over the open connections.</summary>
    public long IdentityBytes { get; set; }

    public void Add(ClientLink link)
    {
        link.Statistics.EstablishedAt = context.Time.WallMilliseconds;
        IdentityBytes += link.Identities.ExcessBytes;
        _links.Add(link.Id, link);
        context.Statistics.Connections = _links.Count;
    }

    public void Remove(ClientLink link)
    {
        Detach(link);
        _links.Remove(link.Id);
        context.Statistics.Connections = _links.Count;
    }

    /// <summary>Registers a connection as the current connection of its session.</summary>
    public void Bind(ClientLink link, Session session)
    {
        link.Bind(session);
        _bySession[session.Id] = link;
    }

    public bool TryGet(long session, [NotNullWhen(true)] out ClientLink? link) => _bySession.TryGetValue(session, out link);

    /// <summary>
    /// Whether this server prevents a session's client from pinging: either the handshake is unanswered, or the server has stopped reading
    /// the connection during a leader change. Such a session must not expire.
    /// </summary>
    public bool IsKeptWaiting(Session session) => TryGet(session.Id, out ClientLink? link) && (link.AwaitsSession || link.IsHeld);

    /// <summary>Reports that a session expires, with its client if that has been connected to this server.</summary>
    public void TraceExpiry(Session session, string reason)
    {
        string? client = TryGet(session.Id, out ClientLink? link) ? Describe(link) : session.FormerClient;
        context.Trace(TraceKind.SessionExpired, session.Id, client is null ? reason : $"{reason}; last seen on this server: {client}");
    }

    /// <summary>Closes a connection once its output is sent. If it is closed twice, the first reason is kept.</summary>
    public void Close(ClientLink link, CloseReason reason)
    {
        link.RequestClose(reason);
        context.Outbox.MarkDirty(link);
        Detach(link);
    }

    public void Close(ClientLink link, CloseReason reason, TraceKind kind, string detail)
    {
        context.Trace(kind, link.SessionId != 0 ? link.SessionId : link.Id, detail);
        Close(link, reason);
    }

    public void CloseMalformed(ClientLink link, string detail) =>
        Close(link, CloseReason.ProtocolViolation, TraceKind.ProtocolViolation, detail);

    public void CloseMoved(ClientLink link, string destination = "another server") =>
        Close(link, CloseReason.SessionMovedAway, TraceKind.SessionRefused, $"the session moved to {destination}");

    /// <summary>
    /// Disconnects a client whose watches cannot be restored, and keeps it out long enough for its session to expire unless another member
    /// accepts it. Otherwise each futile reconnect would renew the session, and keep locks that the client cannot release.
    /// </summary>
    public void CloseWithoutWatches(ClientLink link)
    {
        link.Session!.RejectedUntil = context.Now + (3L * link.SessionTimeoutMilliseconds);
        Close(link, CloseReason.WatchesRejected);
    }

    public bool CloseAll(Func<ClientLink, bool> matches, CloseReason reason)
    {
        bool any = false;
        foreach (ClientLink link in _links.Values.Where(matches))
        {
            any = true;
            Close(link, reason);
        }

        return any;
    }

    private static string Describe(ClientLink link) =>
        link.Identities.MainUser is { } user ? $"{user[..Math.Min(user.Length, MaxUserLength)]} at {link.RemoteAddress}" : $"{link.RemoteAddress}";

    /// <summary>Stops all requests, responses and events of a connection. Its writes in flight are still applied.</summary>
    private void Detach(ClientLink link)
    {
        if (link.Stage == LinkStage.Closed)
            return;

        context.Statistics.StaleRequestsDropped += link.Queue.Waiting;
        IdentityBytes -= link.Identities.ExcessBytes;
        link.MarkClosed();
        applied.State.Watches!.RemoveAll(link);
        if (link.Session is { } session && TryGet(session.Id, out ClientLink? bound) && ReferenceEquals(bound, link))
        {
            _bySession.Remove(session.Id);
            session.FormerClient = session.IsClosing ? null : Describe(link);
        }
    }
}
