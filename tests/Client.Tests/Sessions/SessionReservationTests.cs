using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests upgrading a session reservation to a session hold.</summary>
public sealed class SessionReservationTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>After a pause, the I/O thread can see a new session hold long after the caller checked the quorum confirmation.</summary>
    [Fact]
    public void A_confirmed_session_hold_gets_no_grace_period_from_answered_pings()
    {
        TimeSpan start = TimeSpan.FromDays(1);
        ClientSession session = new(Timeout, TimeSpan.Zero);
        session.BeginHandshake(start);
        session.EndHandshake(new(0, (int)Timeout.TotalMilliseconds, 1, new byte[16], false), start);
        TimeSpan late = session.Deadline.SafeUntil;
        session.PingAnswered(late, late);

        session.Require(SessionDemand.Held, late);
        Assert.False(session.DeadlinePassed(late));
        session.Require(SessionDemand.Confirmed, late);
        Assert.True(session.DeadlinePassed(late));
    }

    [Fact]
    public async Task A_rejected_confirmation_grants_no_session_hold_but_starts_quorum_heartbeats()
    {
        ObservedTimeProvider clock = new();
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, clock: clock);
        Task connecting = client.ConnectAsync(Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync(timeout: (int)Timeout.TotalMilliseconds);
        await connecting;
        using ISessionReservation reservation = client.ReserveSession();
        clock.Advance(Timeout / 5);
        await RespondAsync(OpCode.Ping, ErrorCode.Ok);
        Assert.Null(reservation.TryHold());

        Task confirming = reservation.ConfirmAsync(Cancellation).AsTask();
        await RespondAsync(OpCode.Multi, ErrorCode.NotReadOnly);

        Assert.Equal(ErrorCode.NotReadOnly, (await Assert.ThrowsAsync<CoordinationException>(() => confirming)).Code);
        Assert.Null(reservation.TryHold());

        // The client now sends a quorum heartbeat, which shows that it treats the session as held.
        await RespondAsync(OpCode.Multi, ErrorCode.NotReadOnly);

        async Task RespondAsync(OpCode expected, ErrorCode error)
        {
            RequestHeader header = ScriptedServer.Peer.Parse<RequestHeader>(await peer.ReadFrameAsync().WaitAsync(Hang.Limit, Cancellation));
            Assert.Equal(expected, header.Type);
            await peer.ReplyAsync(header.Xid, error);
        }
    }
}
