using Coordination.Protocol;

namespace Coordination.Client.Tests;

/// <summary>
/// Tests the session state machine in isolation, with explicit timestamps. The session deadline is the time at which the client declares
/// its session lost: a safety margin before the ensemble could expire it.
/// </summary>
public sealed class ClientSessionTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(2);

    private readonly ClientSession _session = new(Timeout, TimeSpan.FromSeconds(1));

    private TimeSpan SafeUntil => _session.Deadline.SafeUntil;

    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 1)]
    [InlineData(4, 1)]
    [InlineData(20, 5)]
    public void The_default_safety_margin_is_a_quarter_of_the_timeout_but_at_least_one_second(int timeout, int margin) => Assert.Equal(
        TimeSpan.FromSeconds(margin),
        new SessionDeadline(TimeSpan.Zero).MarginFor(TimeSpan.FromSeconds(timeout)));

    [Fact]
    public void The_safety_margin_is_at_most_half_of_the_timeout() => Assert.Equal(
        TimeSpan.FromMilliseconds(500),
        new SessionDeadline(TimeSpan.FromSeconds(1)).MarginFor(TimeSpan.FromSeconds(1)));

    [Fact]
    public void A_larger_configured_safety_margin_shortens_the_deadline()
    {
        ClientSession session = new(Timeout, TimeSpan.FromSeconds(3));
        session.BeginHandshake(At(0));
        session.EndHandshake(Response(1, Timeout), At(0));

        Assert.Equal(At(5), session.Deadline.LostAt);
    }

    [Fact]
    public void A_new_sessions_deadline_counts_from_when_its_handshake_was_sent()
    {
        Connect(sentAt: At(10), answeredAt: At(12));

        Assert.Equal(At(10) + Timeout - Margin, SafeUntil);
    }

    [Fact]
    public void Pings_reads_and_syncs_never_extend_the_session_deadline()
    {
        Connect(At(0), At(0));
        TimeSpan before = SafeUntil;

        _session.PingAnswered(At(1), At(1.1));
        Respond(OpCode.GetData, ErrorCode.Ok, zxid: 5, sentAt: At(2));
        Respond(OpCode.Sync, ErrorCode.Ok, zxid: 5, sentAt: At(3));

        Assert.Equal(before, SafeUntil);
    }

    [Theory]
    [InlineData(OpCode.Multi, ErrorCode.Ok)]
    [InlineData(OpCode.SetData, ErrorCode.BadVersion)]
    [InlineData(OpCode.Create2, ErrorCode.NodeExists)]
    [InlineData(OpCode.Delete, ErrorCode.NoNode)]
    public void A_response_that_needed_a_quorum_renews_the_session_deadline_from_the_time_its_request_was_sent(OpCode type, ErrorCode error)
    {
        Connect(At(0), At(0));

        Respond(type, error, zxid: 7, sentAt: At(3));

        Assert.Equal(At(3) + Timeout - Margin, SafeUntil);
    }

    [Theory]
    [InlineData(ErrorCode.MarshallingError, 7)]
    [InlineData(ErrorCode.Unimplemented, -1)]
    [InlineData(ErrorCode.NotReadOnly, 7)]
    [InlineData(ErrorCode.ThrottledOp, 7)]
    [InlineData(ErrorCode.NoAuth, 0)]
    public void A_write_rejected_for_lack_of_a_quorum_does_not_extend_the_deadline(ErrorCode error, long zxid)
    {
        Connect(At(0), At(0));
        TimeSpan before = SafeUntil;

        Respond(OpCode.Create2, error, zxid, sentAt: At(3));

        Assert.Equal(before, SafeUntil);
    }

    [Fact]
    public void A_late_response_to_an_earlier_request_does_not_shorten_the_deadline()
    {
        Connect(At(0), At(0));
        Respond(OpCode.SetData, ErrorCode.Ok, 8, sentAt: At(4));

        Respond(OpCode.SetData, ErrorCode.Ok, 9, sentAt: At(2));

        Assert.Equal(At(4) + Timeout - Margin, SafeUntil);
    }

    [Fact]
    public void With_HoldSession_a_reconnect_alone_does_not_extend_the_session_deadline()
    {
        Connect(At(0), At(0));
        _session.Hold(true, At(0));
        TimeSpan before = SafeUntil;

        _session.Disconnected();
        _session.BeginHandshake(At(3));
        HandshakeResult result = _session.EndHandshake(Response(1, Timeout), At(3.1));

        Assert.Equal(HandshakeResult.Resumed, result);
        Assert.Equal(before, SafeUntil);
        Assert.Equal(Heartbeat.Quorum, _session.DueHeartbeat(At(3.1)));
    }

    [Fact]
    public void Without_HoldSession_a_reconnect_extends_the_session_deadline()
    {
        Connect(At(0), At(0));

        _session.Disconnected();
        _session.BeginHandshake(At(5));
        _session.EndHandshake(Response(1, Timeout), At(5.1));

        Assert.Equal(At(5) + Timeout - Margin, _session.Deadline.LostAt);
    }

    [Fact]
    public void An_adopted_session_has_time_to_connect_but_is_not_confirmed()
    {
        _session.Adopt(new SessionTicket(1, new byte[16], Timeout), At(0));

        Assert.Equal(At(0) + Timeout - Margin, _session.Deadline.LostAt);
        Assert.Equal(TimeSpan.MinValue, _session.Deadline.ConfirmedAt);
    }

    [Fact]
    public void Repeating_a_hold_does_not_start_a_grace_period()
    {
        Connect(At(0), At(0));
        _session.Hold(true, At(0));
        _session.PingAnswered(At(5), At(5));

        _session.Deadline.Hold(true, At(5));

        Assert.Equal(At(0) + Timeout - Margin, _session.Deadline.LostAt);
    }

    [Fact]
    public void A_shorter_renegotiated_timeout_shortens_the_deadline()
    {
        Connect(At(0), At(0));

        _session.BeginHandshake(At(1));
        _session.EndHandshake(Response(1, TimeSpan.FromSeconds(4)), At(1));

        Assert.Equal(At(0) + TimeSpan.FromSeconds(3), SafeUntil);
    }

    /// <summary>
    /// A timeout negotiated on a reconnect is not written to the transaction log. A restarted server or a new leader uses the original
    /// timeout, so the client cannot rely on the longer one.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_longer_renegotiated_timeout_never_extends_the_deadline(bool fromAnotherClient)
    {
        if (fromAnotherClient)
            _session.Adopt(new SessionTicket(1, new byte[16], Timeout), At(0));
        else
            Connect(At(0), At(0));

        _session.Disconnected();
        _session.BeginHandshake(At(1));
        Assert.Equal(HandshakeResult.Resumed, _session.EndHandshake(Response(1, 4 * Timeout), At(1)));
        Respond(OpCode.SetData, ErrorCode.Ok, zxid: 7, sentAt: At(3));

        Assert.Equal(At(3) + Timeout - Margin, SafeUntil);
        Assert.Equal(At(3) + Timeout - Margin, _session.Deadline.LostAt);
        Assert.Equal(Timeout, _session.ToTicket().Timeout);
    }

    [Fact]
    public void With_HoldSession_a_heartbeat_that_needs_a_quorum_is_sent_at_least_four_times_per_session_timeout()
    {
        Connect(At(-5), At(-5));
        _session.Hold(true, At(0));
        Assert.Equal(Heartbeat.Quorum, _session.DueHeartbeat(At(0)));
        _session.Sent(needsQuorum: true, At(0));

        for (double at = 0; at < 1.5; at += 0.1)
            _session.Sent(needsQuorum: false, At(at));

        Assert.Equal(Heartbeat.None, _session.DueHeartbeat(At(1.5)));
        Assert.Equal(Heartbeat.Quorum, _session.DueHeartbeat(At(2)));
        Assert.True(_session.NextWhileConnected() <= At(2));
    }

    /// <summary>A server with a full disk responds to heartbeats but rejects writes.</summary>
    [Fact]
    public void With_HoldSession_rejected_writes_do_not_postpone_the_next_heartbeat()
    {
        Connect(At(0), At(0));
        _session.Hold(true, At(0));
        for (double at = 0.5; at <= 1.5; at += 0.5)
        {
            _session.Sent(needsQuorum: true, At(at));
            Respond(OpCode.Delete, ErrorCode.NotReadOnly, zxid: 7, sentAt: At(at));
            Assert.Equal(Heartbeat.None, _session.DueHeartbeat(At(at)));
        }

        Assert.True(_session.NextWhileConnected() <= At(1.7));
        _session.Sent(needsQuorum: true, At(1.7));
        Assert.Equal(Heartbeat.Quorum, _session.DueHeartbeat(At(1.7)));

        // An unanswered heartbeat is not repeated immediately.
        _session.ProbeSent(At(1.7));
        Assert.Equal(Heartbeat.None, _session.DueHeartbeat(At(3.2)));
        Assert.Equal(Heartbeat.Quorum, _session.DueHeartbeat(At(3.4)));
    }

    /// <summary>
    /// If the rejected write counted as a heartbeat, the client would declare the session lost before sending the next one.
    /// </summary>
    [Fact]
    public void With_HoldSession_a_rejected_write_after_a_reconnect_does_not_count_as_a_heartbeat()
    {
        Connect(At(0), At(0));
        _session.Hold(true, At(0));
        _session.Disconnected();
        _session.BeginHandshake(At(4.5));
        Assert.Equal(HandshakeResult.Resumed, _session.EndHandshake(Response(1, Timeout), At(4.5)));

        _session.Sent(needsQuorum: true, At(4.5));
        Respond(OpCode.Delete, ErrorCode.NotReadOnly, zxid: 7, sentAt: At(4.5));

        Assert.Equal(Heartbeat.Quorum, _session.DueHeartbeat(At(4.5)));
    }

    [Fact]
    public void HoldSession_triggers_an_immediate_heartbeat_unless_a_quorum_has_recently_confirmed_the_session()
    {
        Connect(At(0), At(0));
        _session.Hold(true, At(1));
        Assert.Equal(Heartbeat.None, _session.DueHeartbeat(At(1)));
        Assert.Equal(SafeUntil, _session.Deadline.LostAt);
        _session.Hold(false, At(1));

        // A request confirms the session only when its response arrives.
        _session.Sent(needsQuorum: true, At(1.9));
        _session.Hold(true, At(2));
        Assert.Equal(Heartbeat.Quorum, _session.DueHeartbeat(At(2)));
    }

    [Fact]
    public void Without_HoldSession_pings_are_enough_to_keep_a_session_alive()
    {
        Connect(At(0), At(0));

        Assert.Equal(Heartbeat.Ping, _session.DueHeartbeat(At(2)));
        for (int at = 0; at < 100; at += 2)
            _session.PingAnswered(At(at), At(at));

        Assert.False(_session.DeadlinePassed(At(99)));
        Assert.True(_session.DeadlinePassed(At(98 + 6)));
    }

    [Fact]
    public void After_HoldSession_on_an_idle_session_a_quorum_must_confirm_the_session_within_a_grace_period()
    {
        Connect(At(0), At(0));
        for (int at = 0; at <= 100; at += 2)
            _session.PingAnswered(At(at), At(at));

        _session.Hold(true, At(100));
        Assert.False(_session.DeadlinePassed(At(101)));
        _session.PingAnswered(At(104), At(104));
        Assert.True(_session.DeadlinePassed(At(107)));

        Respond(OpCode.Multi, ErrorCode.Ok, 9, sentAt: At(101));
        Assert.Equal(At(101) + Timeout - Margin, _session.Deadline.LostAt);
    }

    [Fact]
    public void HoldSession_gets_no_grace_period_while_a_quarter_of_the_timeout_is_left()
    {
        Connect(At(0), At(0));
        _session.PingAnswered(At(4), At(4));

        _session.Hold(true, At(4));

        Assert.Equal(At(0) + Timeout - Margin, _session.Deadline.LostAt);
    }

    [Fact]
    public void A_late_response_to_a_write_from_before_HoldSession_does_not_end_the_grace_period()
    {
        Connect(At(0), At(0));
        _session.PingAnswered(At(5), At(5));
        _session.Hold(true, At(6));

        _session.OnResponse(new InternalRequest<EmptyRecord>(OpCode.SetData, default) { SentAt = At(1) }, new(1, 7, ErrorCode.Ok), At(7));

        Assert.Equal(At(5) + Timeout - Margin, _session.Deadline.LostAt);
    }

    [Fact]
    public void A_second_HoldSession_after_an_idle_period_does_not_lose_the_session()
    {
        Connect(At(0), At(0));
        _session.Hold(true, At(0));
        Respond(OpCode.Multi, ErrorCode.Ok, zxid: 7, sentAt: At(1));
        _session.Hold(false, At(2));
        for (int at = 2; at <= 100; at += 2)
            _session.PingAnswered(At(at), At(at));

        _session.Hold(true, At(100));

        Assert.False(_session.DeadlinePassed(At(101)));
    }

    [Fact]
    public void The_client_reconnects_to_a_session_that_it_has_declared_lost_only_to_close_that_session()
    {
        Connect(At(0), At(0));
        Respond(OpCode.SetData, ErrorCode.Ok, zxid: 42, sentAt: At(0));
        _session.Disconnected();
        Assert.True(_session.DeadlinePassed(At(6)));
        _session.PresumeLost();

        ConnectRequest attach = _session.BeginHandshake(At(7));
        HandshakeResult attached = _session.EndHandshake(Response(1, Timeout), At(7));
        Assert.Equal(1, attach.SessionId);
        Assert.Equal(HandshakeResult.AttachedToClose, attached);
        Assert.Equal(SessionState.Lost, _session.State);

        _session.Ended();
        ConnectRequest second = _session.BeginHandshake(At(8));
        Assert.Equal(0, second.SessionId);
        Assert.Equal(42, second.LastZxidSeen);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void With_HoldSession_the_client_waits_for_the_safety_margin_before_it_closes_a_session_it_declared_lost(bool held)
    {
        Connect(At(0), At(0));
        _session.Hold(held, At(0));
        Respond(OpCode.SetData, ErrorCode.Ok, zxid: 42, sentAt: At(0));
        TimeSpan lostAt = _session.Deadline.LostAt;
        _session.Disconnected();

        _session.PresumeLost();
        Assert.Equal(held ? lostAt + Margin : default, _session.MayCloseOldAt);
        _session.Ended();
        Assert.Equal(default, _session.MayCloseOldAt);
    }

    [Fact]
    public void If_handshakes_are_rejected_for_a_whole_session_timeout_the_client_alternately_sends_zxid_0_and_its_last_zxid()
    {
        Connect(At(0), At(0));
        Respond(OpCode.SetData, ErrorCode.Ok, zxid: 42, sentAt: At(0));

        // The server list has two servers, so each pass makes two handshakes.
        List<long> offers = [];
        foreach (double pass in (double[])[1, 8.9, 9, 9.1, 9.2])
        {
            for (int server = 0; server < 2; server++)
            {
                offers.Add(_session.BeginHandshake(At(pass)).LastZxidSeen);
                _session.Seen.HandshakeDropped(At(pass));
            }

            _session.SearchFailed();
        }

        _session.BeginHandshake(At(9.3));
        _session.EndHandshake(Response(1, Timeout), At(9.3));

        Assert.Equal([42, 42, 42, 42, 42, 42, 0, 0, 42, 42], offers);
        Assert.Equal((42, 0), (_session.Seen.ToCompare, _session.Seen.LastZxid));
    }

    [Fact]
    public void A_read_only_server_is_not_used_by_default()
    {
        _session.BeginHandshake(At(0));

        Assert.Equal(HandshakeResult.ReadOnly, _session.EndHandshake(Response(1, Timeout) with { ReadOnly = true }, At(0)));
        Assert.Equal(0, _session.Id);
    }

    [Fact]
    public void A_read_only_session_lasts_for_one_connection_and_never_replaces_a_normal_session()
    {
        ClientSession session = new(Timeout, TimeSpan.FromSeconds(1), allowReadOnly: true);
        Assert.True(session.BeginHandshake(At(0)).ReadOnly);
        Assert.Equal(HandshakeResult.Created, session.EndHandshake(Response(1, Timeout) with { ReadOnly = true }, At(0)));
        Assert.Equal((SessionState.ConnectedReadOnly, true), (session.State, session.IsReadOnly));

        session.Ended();
        ConnectRequest next = session.BeginHandshake(At(1));
        Assert.Equal((0L, true, false), (next.SessionId, next.ReadOnly, session.IsReadOnly));
        Assert.Equal(HandshakeResult.Created, session.EndHandshake(Response(2, Timeout), At(1)));
        Assert.Equal((SessionState.Connected, false), (session.State, session.IsReadOnly));

        // The client does not give up a normal session for a read-only session.
        session.Disconnected();
        Assert.False(session.BeginHandshake(At(2)).ReadOnly);
        Assert.Equal(HandshakeResult.ReadOnly, session.EndHandshake(Response(0, TimeSpan.Zero) with { ReadOnly = true }, At(2)));
        Assert.Equal(2, session.Id);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void The_client_skips_closing_a_lost_session_only_if_AllowReadOnly_is_set_and_servers_reject_its_handshakes(bool allowReadOnly, bool refused)
    {
        ClientSession session = new(Timeout, TimeSpan.FromSeconds(1), allowReadOnly);
        session.BeginHandshake(At(0));
        session.EndHandshake(Response(1, Timeout), At(0));
        session.Disconnected();
        if (refused)
            session.Seen.HandshakeDropped(At(1));

        session.SearchFailed();
        Assert.Equal(1, session.Id);
        session.PresumeLost();
        session.SearchFailed();

        bool isLeft = allowReadOnly && refused;
        ConnectRequest next = session.BeginHandshake(At(7));
        Assert.Equal((isLeft ? 0L : 1L, isLeft, !isLeft), (next.SessionId, next.ReadOnly, session.ClosesOldSession));
    }

    /// <summary>A read-only server has no quorum to confirm a heartbeat, and read-only sessions need no quorum to stay alive.</summary>
    [Fact]
    public void Any_response_keeps_a_read_only_session_alive_even_with_HoldSession()
    {
        ClientSession session = new(Timeout, TimeSpan.FromSeconds(1), allowReadOnly: true);
        session.BeginHandshake(At(0));
        session.EndHandshake(Response(1, Timeout) with { ReadOnly = true }, At(0));
        session.Hold(true, At(1));

        session.OnResponse(new InternalRequest<EmptyRecord>(OpCode.Multi, default) { SentAt = At(5) }, new(1, 7, ErrorCode.NotReadOnly), At(5));

        Assert.False(session.DeadlinePassed(At(10)));
        Assert.True(session.DeadlinePassed(At(5) + Timeout - Margin));
    }

    [Fact]
    public void A_read_only_session_past_its_deadline_is_not_resumed()
    {
        ClientSession session = new(Timeout, TimeSpan.FromSeconds(1), allowReadOnly: true);
        session.BeginHandshake(At(0));
        session.EndHandshake(Response(1, Timeout) with { ReadOnly = true }, At(0));
        Assert.True(session.DeadlinePassed(At(9)));
        session.PresumeLost();
        Assert.Equal((SessionState.Lost, 0L, false), (session.State, session.Id, session.ClosesOldSession));
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(1000 + seconds);

    private static ConnectResponse Response(long id, TimeSpan timeout) => new(0, (int)timeout.TotalMilliseconds, id, new byte[16], false);

    private void Connect(TimeSpan sentAt, TimeSpan answeredAt)
    {
        _session.BeginHandshake(sentAt);
        Assert.Equal(HandshakeResult.Created, _session.EndHandshake(Response(1, Timeout), answeredAt));
    }

    private void Respond(OpCode type, ErrorCode error, long zxid, TimeSpan sentAt) => _session.OnResponse(
        new InternalRequest<EmptyRecord>(type, default) { SentAt = sentAt },
        new(1, zxid, error),
        sentAt + TimeSpan.FromMilliseconds(5));
}
