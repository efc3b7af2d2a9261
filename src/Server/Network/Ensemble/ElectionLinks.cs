using Coordination.Protocol;

namespace Coordination.Server.Network.Ensemble;

/// <summary>
/// Decides which election connections to keep. This class does no I/O: it identifies connections by number and lists its decisions in
/// <see cref="Actions"/>. Not thread-safe.
/// </summary>
/// <remarks>
/// Two servers share one connection, opened by the one with the larger id. The server with the smaller id connects only to ask the other to
/// connect back. Only the newest unsent message is kept for each peer, and the last message is resent on a new connection.
/// </remarks>
internal sealed class ElectionLinks(long myId)
{
    /// <summary>
    /// The maximum number of peers that are not in the member list. Such peers are allowed because a joining server is one, and limited so
    /// that they cannot exhaust memory.
    /// </summary>
    public const int MaxUnknownPeers = 64;

    private const int ShortestPause = 20;
    private const int LongestPause = 5_000;

    private readonly SortedList<long, Link> _links = [];
    private readonly SortedSet<long> _members = [];
    private long _anonymous;

    /// <summary>The pending actions, in order. The transport clears the list.</summary>
    public List<ElectionLinkAction> Actions { get; } = [];

    /// <summary>Sets the member ids. Members are reconnected automatically and exempt from <see cref="MaxUnknownPeers"/>.</summary>
    public void SetMembers(IEnumerable<long> members)
    {
        _members.Clear();
        _members.UnionWith(members);
    }

    /// <summary>Queues a message, replacing any that has not been sent.</summary>
    public void Send(long server, ReadOnlyMemory<byte> message)
    {
        if (server == myId || Find(server) is not { } link)
            return;

        link.Waiting = message;
        if (link.Connection is { } connection)
            Do(ElectionLinkActionKind.Write, server, connection);
        else
            Open(server, link);
    }

    /// <summary>Takes the queued message for a server, to send it on the given connection.</summary>
    /// <returns>False if there is none, or if the connection has been replaced.</returns>
    public bool TryTake(long server, long connection, out ReadOnlyMemory<byte> message)
    {
        message = default;
        if (!_links.TryGetValue(server, out Link? link) || link.Connection != connection || link.Waiting is not { } waiting)
            return false;

        message = waiting;
        link.Last = waiting;
        link.Waiting = null;
        return true;
    }

    /// <summary>Handles an incoming connection whose peer has identified itself.</summary>
    public void Accepted(long connection, in ElectionGreeting greeting)
    {
        long server = greeting.ServerId == ElectionGreeting.AnonymousObserver ? --_anonymous : greeting.ServerId;
        if (server == myId || Find(server) is not { } link)
        {
            Do(ElectionLinkActionKind.Close, server, connection);
            return;
        }

        SetReachable(server, link, true);
        if (server > myId)
        {
            Use(server, link, connection);
            return;
        }

        // A peer with a smaller id connects only to ask this server to connect back. It asks only when it has no connection, so any
        // connection that this server still has to that peer is stale.
        Release(server, link);
        Do(ElectionLinkActionKind.Close, server, connection);
        link.Hint = [.. greeting.Addresses.Where(static address => !address.IsWildcard && address.Port > 0)];
        Open(server, link);
    }

    /// <summary>Handles an outgoing connection whose handshake is complete.</summary>
    public void Opened(long server, long connection)
    {
        if (!_links.TryGetValue(server, out Link? link))
        {
            Do(ElectionLinkActionKind.Close, server, connection);
            return;
        }

        link.IsOpening = false;
        link.Hint = null;
        SetReachable(server, link, true);
        if (server > myId)
            Do(ElectionLinkActionKind.Close, server, connection);
        else
            Use(server, link, connection);
    }

    public void OpenFailed(long server)
    {
        if (!_links.TryGetValue(server, out Link? link))
            return;

        link.IsOpening = false;
        if (link.Hint is { Count: > 0 })
        {
            // The peer advertised an address while the failed attempt was running, so try that address now.
            Open(server, link);
            return;
        }

        if (link.Connection is null)
        {
            SetReachable(server, link, false);

            // Schedule a retry. Otherwise only the next notification would open a connection, and notifications can be a minute apart, so
            // the servers would be slow to notice that a partition has healed.
            bool hasMessage = (link.Waiting ?? link.Last) is not null;
            if (hasMessage && link.PendingReconnects == 0 && _members.Contains(server))
                ScheduleReconnect(LongestPause, server, link);
        }

        Forget(server, link);
    }

    /// <param name="wasBrief">Whether the connection closed soon after it was opened.</param>
    public void Lost(long server, long connection, bool wasBrief = false)
    {
        if (!_links.TryGetValue(server, out Link? link) || link.Connection != connection)
            return;

        link.Connection = null;
        if (!_members.Contains(server))
        {
            Forget(server, link);
            return;
        }

        // Reconnect to find out whether the peer is down. A peer with a larger id may already be opening a replacement connection, and
        // would close the replacement if this server asked it to connect back now, so wait first. The delay grows with repeated losses.
        // Brief connections count even if they carried a message: while a handshake takes longer than the delay, each request to connect
        // back ends the connection that the previous request produced.
        link.BriefConnections = wasBrief ? link.BriefConnections + 1 : 0;
        int losses = Math.Max(link.Losses, link.BriefConnections - 1);
        int pause = server < myId && losses == 0 ? 0 : Math.Min(ShortestPause << Math.Min(losses, 16), LongestPause);
        link.Losses++;
        if (pause == 0)
            Open(server, link);
        else
            ScheduleReconnect(pause, server, link);
    }

    /// <summary>Handles a message from a peer, which resets the reconnect backoff.</summary>
    public void Received(long server, bool wantsHeartbeats = false)
    {
        if (_links.TryGetValue(server, out Link? link))
            (link.Losses, link.WantsHeartbeats) = (0, wantsHeartbeats);
    }

    /// <summary>Resends the last message as a heartbeat to each connected server that has announced it uses heartbeats.</summary>
    public void SendHeartbeats()
    {
        foreach ((long server, Link link) in _links)
        {
            if (link is not { WantsHeartbeats: true, Connection: { } connection, Last: not null })
                continue;

            link.Waiting ??= link.Last;
            Do(ElectionLinkActionKind.Write, server, connection);
        }
    }

    /// <summary>Reconnects to a server that is still disconnected. The transport calls this when a reconnect delay has elapsed.</summary>
    public void Reconnect(long server)
    {
        if (!_links.TryGetValue(server, out Link? link))
            return;

        link.PendingReconnects = Math.Max(0, link.PendingReconnects - 1);
        if (link.Connection is null)
            Open(server, link);
    }

    private Link? Find(long server)
    {
        if (_links.TryGetValue(server, out Link? link))
            return link;
        if (!_members.Contains(server) && _links.Keys.Count(id => !_members.Contains(id)) >= MaxUnknownPeers)
            return null;

        _links.Add(server, link = new Link());
        return link;
    }

    /// <summary>Removes a disconnected non-member, so that it no longer counts toward <see cref="MaxUnknownPeers"/>.</summary>
    private void Forget(long server, Link link)
    {
        if (!_members.Contains(server) && link is { Connection: null, IsOpening: false })
            _links.Remove(server);
    }

    private void ScheduleReconnect(int pause, long server, Link link)
    {
        link.PendingReconnects++;
        Actions.Add(new ElectionLinkAction(ElectionLinkActionKind.Reconnect, server, pause));
    }

    private void Open(long server, Link link)
    {
        if (link.IsOpening)
            return;

        link.IsOpening = true;
        Actions.Add(new ElectionLinkAction(ElectionLinkActionKind.Open, server, 0, link.Hint));
        link.Hint = null;
    }

    private void Use(long server, Link link, long connection)
    {
        Release(server, link);
        link.Connection = connection;
        link.Waiting ??= link.Last;
        Do(ElectionLinkActionKind.Use, server, connection);
        if (link.Waiting is not null)
            Do(ElectionLinkActionKind.Write, server, connection);
    }

    private void Release(long server, Link link)
    {
        if (link.Connection is { } old)
            Do(ElectionLinkActionKind.Close, server, old);
        link.Connection = null;
    }

    private void SetReachable(long server, Link link, bool isReachable)
    {
        if (link.IsUnreachable != isReachable)
            return;

        link.IsUnreachable = !isReachable;
        Do(isReachable ? ElectionLinkActionKind.Reachable : ElectionLinkActionKind.Unreachable, server);
    }

    private void Do(ElectionLinkActionKind kind, long server, long connection = 0) => Actions.Add(new ElectionLinkAction(kind, server, connection));

    private sealed class Link
    {
        public long? Connection { get; set; }

        public bool IsOpening { get; set; }

        public bool IsUnreachable { get; set; }

        public bool WantsHeartbeats { get; set; }

        public int Losses { get; set; }

        public int BriefConnections { get; set; }

        /// <summary>The number of scheduled calls of <see cref="Reconnect"/>.</summary>
        public int PendingReconnects { get; set; }

        public ReadOnlyMemory<byte>? Waiting { get; set; }

        public ReadOnlyMemory<byte>? Last { get; set; }

        public IReadOnlyList<HostPort>? Hint { get; set; }
    }
}
