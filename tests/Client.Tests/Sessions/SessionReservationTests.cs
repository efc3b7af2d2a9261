using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class SessionReservationTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>
    /// If the process pauses, the I/O thread may start to hold the session long after the caller checked that a quorum had confirmed it. A
    /// recent ping reply must not make that expired confirmation look valid.
    /// </summary>
    [Fact]
    public void Ping_replies_do_not_extend_the_deadline_of_a_session_that_requires_quorum_confirmation()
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
    public async Task If_the_server_rejects_a_reservations_quorum_check_TryHold_returns_null_and_the_client_keeps_checking()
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

        // The client now sends a heartbeat that needs a quorum (a multi) instead of a ping, as it does after HoldSession.
        await RespondAsync(OpCode.Multi, ErrorCode.NotReadOnly);

        async Task RespondAsync(OpCode expected, ErrorCode error)
        {
            RequestHeader header = ScriptedServer.Peer.Parse<RequestHeader>(await peer.ReadFrameAsync().WaitAsync(Hang.Limit, Cancellation));
            Assert.Equal(expected, header.Type);
            await peer.ReplyAsync(header.Xid, error);
        }
    }
}
