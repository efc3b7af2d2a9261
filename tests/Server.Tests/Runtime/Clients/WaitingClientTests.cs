using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Clients;

public sealed class WaitingClientTests
{
    private const int Large = 3000;

    [Fact]
    public void Answered_large_write_stops_counting_toward_MaxLargeBytes_while_other_writes_are_in_flight()
    {
        using TrafficDriver server = new(new TrafficLimits { LargeRequest = Large / 2, MaxLargeBytes = 3 * Large });
        ScriptedConnection client = server.Connect();
        client.Arrive(Request(1, OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent)));
        server.RunAll();
        server.AutoPersist = false;
        Write(xid: 2);
        for (int xid = 3; xid < 100; xid++)
        {
            Write(xid);
            Assert.False(client.IsClosed, $"after {xid - 2} writes, two at a time");
            server.Persist(server.Replica.LastProcessed.Next);
        }

        // Exceed the budget for large requests in flight.
        Write(100);
        Write(101);
        Write(102);
        Assert.True(client.IsClosed);

        void Write(int xid)
        {
            client.Arrive(Request(xid, OpCode.SetData, new SetDataRequest("/a", new byte[Large - 50], -1)));
            server.RunAll();
        }
    }

    [Fact]
    public void Connection_is_not_timed_out_while_the_creation_of_its_session_waits_for_the_disk()
    {
        TrafficLimits limits = new() { SessionlessTimeout = TimeSpan.FromSeconds(10) };
        using TrafficDriver server = new(limits);
        ScriptedConnection silent = server.Dial();
        server.AutoPersist = false;
        ScriptedConnection waiting = server.Dial();
        waiting.Arrive(TrafficDriver.Handshake(timeout: 1_000_000));
        server.RunAll();
        server.Advance(10_001);
        Assert.True(silent.IsCut);
        Assert.False(waiting.IsClosed);

        server.Persist();
        Assert.True(((ConnectedClient)waiting.Owner!).HasSession);
    }

    /// <summary>
    /// While the disk is backlogged, the server stops reading a connection at its next large request. Clients that keep sending must keep
    /// their sessions, and silent clients must still expire.
    /// </summary>
    [Fact]
    public void Active_clients_keep_their_sessions_while_the_disk_is_backlogged()
    {
        const int Timeout = 4_000;
        ReplicaOptions options = new() { SessionIdSeedMilliseconds = 1, TickMilliseconds = 1_000 };
        using TrafficDriver server = new(new TrafficLimits { MaxBytesToLog = 10 * Large }, options) { Ticks = true };
        ScriptedConnection writer = server.Connect(Timeout);
        ScriptedConnection second = server.Connect(Timeout);
        ScriptedConnection pinging = server.Connect(Timeout);
        ScriptedConnection silent = server.Connect(4 * Timeout);
        writer.Arrive(Request(1, OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent)));
        server.RunAll();

        server.AutoPersist = false;
        for (int i = 0; i < 40; i++)
            writer.Arrive(Request(2 + i, OpCode.SetData, new SetDataRequest("/a", new byte[Large], -1)));
        server.RunAll();
        second.Arrive(Request(1, OpCode.SetData, new SetDataRequest("/a", new byte[Large], -1)));
        for (int i = 0; i < 20; i++)
        {
            pinging.Arrive(Request(WellKnownXid.Ping, OpCode.Ping, default(EmptyRecord)));
            server.Advance(Timeout / 4);
            Assert.Equal(0, pinging.Unconsumed);
        }

        Assert.InRange(writer.Unconsumed, 25 * Large, 35 * Large);
        Assert.InRange(second.Unconsumed, Large, 2 * Large);
        ScriptedConnection back = server.Dial();
        back.Arrive(TrafficDriver.Handshake(Timeout));
        server.RunAll();
        Assert.Equal(0, back.Unconsumed);

        server.AutoPersist = true;
        server.Persist();
        server.RunAll();
        Assert.Equal([false, false, false, true], new[] { writer, second, pinging, silent }.Select(static client => client.IsClosed));
        Assert.Equal(0, writer.Unconsumed + second.Unconsumed);
    }

    /// <summary>Each such request can traverse the whole tree, and delays other clients' writes until it is answered.</summary>
    [Fact]
    public void At_most_one_GetAllChildrenNumber_request_is_queued_after_a_pending_write()
    {
        const int Counts = 10;
        using TrafficDriver server = new(new TrafficLimits());
        ScriptedConnection client = server.Connect();
        long before = server.Replica.Statistics.PacketsSent;
        server.AutoPersist = false;
        client.Arrive(Request(1, OpCode.SetData, new SetDataRequest("/", [], -1)));
        for (int i = 0; i < Counts; i++)
            client.Arrive(Request(2 + i, OpCode.GetAllChildrenNumber, new GetAllChildrenNumberRequest("/")));
        server.RunAll();
        Assert.Equal(1, ((ConnectedClient)client.Owner!).Link.WaitingReads);

        server.AutoPersist = true;
        server.Persist();
        server.RunAll();
        Assert.Equal(1 + Counts, server.Replica.Statistics.PacketsSent - before);
    }

    private static byte[] Request<T>(int xid, OpCode operation, T request)
        where T : IJuteRecord<T>
    {
        using FrameBuffer bytes = new();
        RawClient.WriteFrame(bytes, xid, operation, request);
        return bytes.WrittenSpan.ToArray();
    }
}
