using Coordination.Protocol;

namespace Coordination.Client;

internal enum Heartbeat
{
    None,

    Ping,

    /// <summary>A request that needs a quorum.</summary>
    Quorum,
}

/// <summary>
/// The client's session state machine, without threads or clocks. It decides which session to request, which heartbeat is due, when a
/// connection is dead and when the session must be presumed lost. A session that is presumed lost is never resumed.
/// </summary>
/// <param name="configuredMargin">See <see cref="SessionDeadline"/>.</param>
/// <param name="allowReadOnly">See <see cref="CoordinationOptions.AllowReadOnly"/>.</param>
internal sealed class ClientSession(TimeSpan requestedTimeout, TimeSpan configuredMargin, bool allowReadOnly = false)
{
    private static readonly byte[] NoPassword = new byte[16];

    private byte[] _password = NoPassword;
    private (long Id, byte[] Password)? _left;
    private TimeSpan _handshakeSentAt;
    private TimeSpan _lastSent;
    private TimeSpan _lastProbe;
    private TimeSpan _lastReply;
    private bool _quorumDue;
    private bool _writeReplacesHeartbeat;
    private bool _presumedLost;

    public SessionState State { get; private set; } = SessionState.Connecting;

    /// <summary>The session ID, or 0 if there is no session.</summary>
    public long Id { get; private set; }

    /// <summary>Whether the session exists only on one read-only server, which has no quorum.</summary>
    public bool IsReadOnly { get; private set; }

    public SessionDeadline Deadline { get; } = new(configuredMargin);

    /// <summary>The shortest timeout negotiated for the session, or the requested timeout if there is no session.</summary>
    public TimeSpan Timeout => Id == 0 ? requestedTimeout : Deadline.Timeout;

    /// <summary>The latest server state that this client has seen, in this session or an earlier one.</summary>
    public SeenHistory Seen { get; } = new(requestedTimeout);

    /// <summary>Whether the next handshake serves only to close the old session.</summary>
    public bool ClosesOldSession => _presumedLost;

    /// <summary>
    /// The earliest time to close a session that is presumed lost. Closing releases the session's locks, so the client waits until the
    /// servers could have expired the session anyway. Before that, a lock holder may still be working, because the callbacks that tell it
    /// of the loss can be waiting for a thread.
    /// </summary>
    public TimeSpan MayCloseOldAt { get; private set; }

    /// <summary>Whether any caller, such as a lock holder, depends on the session.</summary>
    public bool Held { get; private set; }

    public SessionDemand Demand { get; private set; }

    /// <summary>When the connection counts as dead if no response arrives.</summary>
    public TimeSpan DeadAt => _lastReply + ReplyTimeout;

    private bool MayBeReadOnly => allowReadOnly && Id == 0;

    private TimeSpan HeartbeatInterval => HeartbeatIntervalFor(Timeout);

    private TimeSpan ReplyTimeout => ReplyTimeoutFor(Timeout);

    /// <summary>The send time of the latest quorum heartbeat or quorum-confirmed request, whichever is later.</summary>
    private TimeSpan QuorumAskedAt => Deadline.ConfirmedAt > _lastProbe ? Deadline.ConfirmedAt : _lastProbe;

    public static TimeSpan HeartbeatIntervalFor(TimeSpan timeout) => timeout / 5;

    /// <summary>Returns the time without a response after which a connection is dropped.</summary>
    public static TimeSpan ReplyTimeoutFor(TimeSpan timeout) => timeout / 2;

    /// <summary>Adopts another client's session, and assumes that it was alive at <c>now</c>.</summary>
    public void Adopt(SessionTicket ticket, TimeSpan now)
    {
        Id = ticket.Id;
        _password = ticket.Password.ToArray();
        Deadline.Adopt(now, ticket.Timeout);
    }

    public SessionTicket ToTicket() => new(Id, _password, Timeout);

    public ConnectRequest BeginHandshake(TimeSpan now)
    {
        _handshakeSentAt = now;
        int timeout = (int)Math.Clamp(requestedTimeout.TotalMilliseconds, 1, int.MaxValue);
        return new(0, Seen.Offer, timeout, Id, Id == 0 ? NoPassword : _password, MayBeReadOnly);
    }

    public HandshakeResult EndHandshake(in ConnectResponse response, TimeSpan now)
    {
        Seen.HandshakeAnswered();
        if (response.ReadOnly == true && !MayBeReadOnly)
            return HandshakeResult.ReadOnly;
        if (response.TimeoutMilliseconds <= 0 || response.SessionId == 0 || (Id != 0 && response.SessionId != Id))
            return HandshakeResult.Refused;

        // This server has a quorum, so the lost session that SetAside saved can now be closed. Close it first, so that its ephemerals never
        // coexist with new ones. The session that this handshake created stays unused and expires.
        if (Id == 0 && response.ReadOnly != true && _left is { } left)
        {
            (Id, _password) = left;
            _left = null;
            _presumedLost = true;
            return HandshakeResult.CloseOldSessionFirst;
        }

        var timeout = TimeSpan.FromMilliseconds(response.TimeoutMilliseconds);
        _password = response.Password ?? NoPassword;
        _lastSent = _lastProbe = _lastReply = now;
        _quorumDue = _writeReplacesHeartbeat = false;
        if (Id == 0)
        {
            Id = response.SessionId;
            Deadline.Begin(_handshakeSentAt, timeout);
            IsReadOnly = response.ReadOnly == true;
            State = IsReadOnly ? SessionState.ConnectedReadOnly : SessionState.Connected;
            return HandshakeResult.Created;
        }

        if (_presumedLost)
            return HandshakeResult.AttachedToClose;

        Deadline.Resumed(_handshakeSentAt, timeout);
        _quorumDue = Held;
        State = SessionState.Connected;
        return HandshakeResult.Resumed;
    }

    public void Disconnected()
    {
        if (State == SessionState.Connected)
            State = SessionState.Suspended;
    }

    public void Sent(bool needsQuorum, TimeSpan now)
    {
        _lastSent = now;

        // When a caller starts to depend on the session, a quorum heartbeat can become due. The next write also needs a quorum, so it is
        // sent in place of that heartbeat. Later writes, and writes that waited for a new connection, do not replace heartbeats, because a
        // server with a full disk rejects writes without consulting a quorum.
        if (needsQuorum && _writeReplacesHeartbeat)
            ProbeSent(now);
    }

    /// <summary>Records that a quorum heartbeat was sent.</summary>
    public void ProbeSent(TimeSpan now)
    {
        _lastProbe = now;
        _quorumDue = _writeReplacesHeartbeat = false;
    }

    /// <summary>Records a ping response. It proves contact with a server, but not that the server has a quorum.</summary>
    public void PingAnswered(TimeSpan sentAt, TimeSpan now)
    {
        _lastReply = now;
        Deadline.OnResponse(sentAt);
    }

    public void OnResponse(PendingRequest request, in ReplyHeader header, TimeSpan now)
    {
        _lastReply = now;
        Seen.OnResponse(header.Zxid);

        // A read-only session exists only on the connected server, so any response confirms it, even an error.
        if (IsReadOnly || ProvesQuorum(request, header))
            Deadline.ConfirmedByQuorum(request.SentAt);
        else
            Deadline.OnResponse(request.SentAt);
    }

    public Heartbeat DueHeartbeat(TimeSpan now)
    {
        if (Held && (_quorumDue || now - QuorumAskedAt >= HeartbeatInterval))
            return Heartbeat.Quorum;

        return now - _lastSent >= HeartbeatInterval ? Heartbeat.Ping : Heartbeat.None;
    }

    /// <summary>Whether to drop the connection because no response has arrived for half the timeout, despite heartbeats.</summary>
    public bool ConnectionIsDead(TimeSpan now) => now - _lastReply >= ReplyTimeout;

    /// <summary>Returns the time at which the next heartbeat is due or the connection counts as dead, whichever is earlier.</summary>
    public TimeSpan NextWhileConnected()
    {
        TimeSpan heartbeat = (Held && QuorumAskedAt < _lastSent ? QuorumAskedAt : _lastSent) + HeartbeatInterval;
        return heartbeat < DeadAt ? heartbeat : DeadAt;
    }

    public bool DeadlinePassed(TimeSpan now) => Id != 0 && !_presumedLost && now >= Deadline.LostAt;

    /// <summary>Marks the session as presumed lost. The client reconnects to this session only to close it.</summary>
    public void PresumeLost()
    {
        if (IsReadOnly)
        {
            Ended();
            return;
        }

        MayCloseOldAt = Held ? Deadline.LostAt + Deadline.MarginFor(Timeout) : default;
        _presumedLost = true;
        State = SessionState.Lost;
    }

    /// <summary>
    /// Called when connecting has failed on every server. A server without a quorum rejects any handshake that has a session ID. So if
    /// read-only mode is allowed and servers have rejected handshakes (not just timed out), the client omits its lost session from
    /// handshakes until it finds a quorum.
    /// </summary>
    public void SearchFailed()
    {
        Seen.PassFailed();
        if (allowReadOnly && _presumedLost && Seen.IsRefused)
            SetAside();
    }

    /// <summary>
    /// Omits the lost session from handshakes until the client reaches a server with a quorum, where it closes that session.
    /// </summary>
    public void SetAside()
    {
        _left = (Id, _password);
        Ended();
    }

    /// <summary>
    /// Postpones handshakes until the servers have expired the lost session, which takes at most its timeout plus one tick.
    /// </summary>
    public void WaitForExpiry(TimeSpan now) => MayCloseOldAt = now + (Timeout * 1.5);

    /// <summary>
    /// Forgets a session that has ended or that the client no longer tries to close. The next handshake requests a new one.
    /// </summary>
    public void Ended()
    {
        Id = 0;
        _password = NoPassword;
        _presumedLost = false;
        IsReadOnly = false;
        MayCloseOldAt = default;
        if (State != SessionState.Closed)
            State = SessionState.Lost;
    }

    public void Close() => State = SessionState.Closed;

    public void Require(SessionDemand demand, TimeSpan now)
    {
        Demand = demand;
        Hold(demand >= SessionDemand.Held, now);
        if (demand == SessionDemand.Confirmed)
            Deadline.Enforce();
    }

    public void Hold(bool held, TimeSpan now)
    {
        if (held == Held)
            return;

        Held = held;

        // A new hold needs a quorum heartbeat at once, unless a quorum confirmed a request within the last heartbeat interval. A busy
        // lock's own writes provide such confirmations, and extra heartbeats would slow the lock down.
        _quorumDue = _writeReplacesHeartbeat = held && !Deadline.WasConfirmedSince(now - HeartbeatInterval);
        Deadline.Hold(held, now);
    }

    /// <summary>
    /// Whether a response proves that a quorum processed the request. The errors listed here are results of a transaction. Other errors can
    /// come from the connected server alone and prove nothing about the quorum.
    /// </summary>
    public static bool ProvesQuorum(PendingRequest request, in ReplyHeader header) =>
        request.NeedsQuorum && header.Zxid > 0
        && header.Error is ErrorCode.Ok or ErrorCode.NoNode or ErrorCode.NodeExists or ErrorCode.BadVersion or ErrorCode.NotEmpty
            or ErrorCode.NoAuth or ErrorCode.NoChildrenForEphemerals or ErrorCode.InvalidAcl or ErrorCode.QuotaExceeded;
}
