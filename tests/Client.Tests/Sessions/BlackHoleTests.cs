using Coordination.Protocol;

namespace Coordination.Client.Tests;

/// <summary>
/// Tests the client's session deadline in virtual time. While <c>HoldSession</c> is in effect (as it is for a lock owner), the client must
/// declare its session lost before the ensemble can expire the session, under any network fault. If the client process was paused, it must
/// do so as soon as it runs again.
/// </summary>
public sealed class BlackHoleTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private enum NetworkCondition
    {
        Fine,
        Nothing,
        CutOffServer,
        Reconnect,

        /// <summary>The client reconnects to a server without a quorum, such as a deposed leader that has not yet stepped down.</summary>
        ReconnectToCutOffServer,

        /// <summary>The client is paused while time passes.</summary>
        ProcessPause,
    }

    [Fact]
    public void With_HoldSession_the_client_declares_its_session_lost_before_it_can_expire_in_1000_random_fault_scenarios()
    {
        int late = 0;
        for (int seed = 0; seed < 1000; seed++)
        {
            (TimeSpan lostAt, TimeSpan expiry, TimeSpan woke) = Run(new Random(seed), hostile: true);
            late += lostAt >= expiry ? 1 : 0;
            Assert.True(lostAt < expiry || lostAt == woke, $"Seed {seed}: presumed lost at {lostAt}, expired at {expiry}, awake since {woke}.");
        }

        // Check that the schedules covered both cases: a loss declared before expiry, and a loss declared only after a process pause.
        Assert.InRange(late, 1, 500);
    }

    [Fact]
    public void With_HoldSession_a_session_is_never_declared_lost_on_a_healthy_network()
    {
        for (int seed = 0; seed < 20; seed++)
            Assert.Equal(TimeSpan.MaxValue, Run(new Random(seed), hostile: false).LostAt);
    }

    private static (TimeSpan LostAt, TimeSpan Expiry, TimeSpan Woke) Run(Random random, bool hostile)
    {
        TimeSpan timeout = TimeSpan.FromSeconds(random.Next(2, 21));
        var session = new ClientSession(timeout, TimeSpan.FromSeconds(1));
        var onTheWay = new PriorityQueue<(PendingRequest? Request, TimeSpan SentAt), TimeSpan>();
        TimeSpan now = TimeSpan.FromSeconds(1000);
        session.BeginHandshake(now);
        TimeSpan touched = now + TimeSpan.FromMilliseconds(random.Next(50));
        session.EndHandshake(new(0, (int)timeout.TotalMilliseconds, 1, new byte[16], false), touched);
        session.Hold(true, touched);
        NetworkCondition condition = NetworkCondition.Fine;
        TimeSpan changesAt = now;
        TimeSpan woke = now;
        TimeSpan end = now + (timeout * 30);
        for (now = touched; now < end; now += Step)
        {
            if (hostile && now >= changesAt)
            {
                condition = now > end - (timeout * 3) ? NetworkCondition.Nothing : (NetworkCondition)random.Next(6);
                changesAt = now + (timeout * random.NextDouble() * 0.8);
                if (condition is NetworkCondition.Reconnect or NetworkCondition.ReconnectToCutOffServer)
                    Reconnect(session, onTheWay, now, timeout);
                if (condition == NetworkCondition.ProcessPause)
                    woke = now += timeout * (random.NextDouble() * 1.5);
            }

            while (onTheWay.TryPeek(out (PendingRequest? Request, TimeSpan SentAt) reply, out TimeSpan due) && due <= now)
            {
                onTheWay.Dequeue();
                if (reply.Request is { } request)
                    session.OnResponse(request, new(1, 9, ErrorCode.Ok), now);
                else
                    session.PingAnswered(reply.SentAt, now);
            }

            if (session.DeadlinePassed(now))
                return (now, touched + timeout, woke);
            Send(session, condition, random, onTheWay, now, ref touched);
        }

        return (TimeSpan.MaxValue, touched + timeout, woke);
    }

    // A partitioned server responds to pings but does not renew the session. A request that reaches a quorum renews it, even if the
    // response is lost.
    private static void Send(
        ClientSession session,
        NetworkCondition condition,
        Random random,
        PriorityQueue<(PendingRequest? Request, TimeSpan SentAt), TimeSpan> onTheWay,
        TimeSpan now,
        ref TimeSpan touched)
    {
        Heartbeat due = session.DueHeartbeat(now);
        if (due == Heartbeat.None && random.Next(20) == 0)
            due = Heartbeat.Ping;
        if (due == Heartbeat.None)
            return;

        session.Sent(due == Heartbeat.Quorum, now);
        if (due == Heartbeat.Quorum)
            session.ProbeSent(now);
        TimeSpan arrival = now + TimeSpan.FromMilliseconds(random.Next(1, 150));
        TimeSpan response = arrival + TimeSpan.FromMilliseconds(random.Next(1, 150));
        if (due == Heartbeat.Quorum && condition is (NetworkCondition.Fine or NetworkCondition.Reconnect or NetworkCondition.ProcessPause))
        {
            touched = arrival > touched ? arrival : touched;
            onTheWay.Enqueue((new InternalRequest<EmptyRecord>(OpCode.Multi, default) { SentAt = now }, now), response);
        }
        else if (due == Heartbeat.Ping && condition is (NetworkCondition.Fine or NetworkCondition.ProcessPause or NetworkCondition.CutOffServer or NetworkCondition.ReconnectToCutOffServer))
        {
            onTheWay.Enqueue((null, now), response);
        }
    }

    private static void Reconnect(
        ClientSession session, PriorityQueue<(PendingRequest? Request, TimeSpan SentAt), TimeSpan> onTheWay, TimeSpan now, TimeSpan timeout)
    {
        onTheWay.Clear();
        session.Disconnected();
        session.BeginHandshake(now);
        session.EndHandshake(new(0, (int)timeout.TotalMilliseconds, 1, new byte[16], false), now);
    }
}
