using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Clients;

public sealed class LargeRequestTests
{
    private const int Large = 600_000;

    private static readonly byte[] Read = Frame(OpCode.GetData, new GetDataRequest("/large", false));
    private static readonly byte[] SmallWrite = Frame(OpCode.SetData, new SetDataRequest("/", [], -1));
    private static readonly byte[] LargeWrite = Frame(OpCode.SetData, new SetDataRequest("/", new byte[50_000], -1));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Write_does_not_wait_for_a_burst_of_large_reads_from_other_clients_and_every_read_is_still_answered(bool afterWrites)
    {
        using TrafficDriver server = WithLargeZnode(new TrafficLimits());
        ScriptedConnection[] readers = Connect(server, 30);
        ScriptedConnection writer = server.Connect();
        long before = writer.SentBytes;
        foreach (ScriptedConnection reader in readers)
            reader.Arrive(afterWrites ? [.. SmallWrite, .. Read] : Read);
        writer.Arrive(SmallWrite);

        server.RunIteration();
        Assert.True(writer.SentBytes > before);
        Assert.InRange(readers.Count(static reader => reader.SentBytes > Large), 1, 4);
        server.RunAll();
        Assert.All(readers, static reader => Assert.InRange(reader.SentBytes, Large, Large + 1000));
    }

    [Fact]
    public void GetAllChildrenNumber_on_a_large_subtree_is_throttled_like_a_large_read()
    {
        using TrafficDriver server = new(new TrafficLimits());
        ScriptedConnection[] readers = Connect(server, 40);
        readers[0].Arrive(Frame(OpCode.Create, new CreateRequest("/p", [], Acl.Open, CreateMode.Persistent)));
        readers[0].Arrive(Frame(OpCode.Multi, new MultiRequest(
            [.. Enumerable.Range(0, 5000).Select(static i => new MultiOperation(OpCode.Create, $"/p/{i}", [], Acl.Open))])));
        server.RunAll();
        long before = server.Replica.Statistics.PacketsSent;
        foreach (ScriptedConnection reader in readers)
            reader.Arrive(Frame(OpCode.GetAllChildrenNumber, new GetAllChildrenNumberRequest("/p")));

        server.RunIteration();
        Assert.InRange(server.Replica.Statistics.PacketsSent - before, 1, 28);
        server.RunAll();
        Assert.Equal(readers.Length, server.Replica.Statistics.PacketsSent - before);
    }

    [Fact]
    public void One_client_at_a_time_can_list_more_children_than_the_limits_for_responses_allow()
    {
        using TrafficDriver server = new(
            new TrafficLimits { MaxTotalUnread = 10_000, PauseReadingAt = 1000 },
            new ReplicaOptions { SessionIdSeedMilliseconds = 1, MaxOutputBytes = 10_000, MaxListingBytes = Large });
        ScriptedConnection[] clients = Connect(server, 3);
        clients[2].Arrive(Frame(OpCode.Create, new CreateRequest($"/{new string('n', 50_000)}", [], Acl.Open, CreateMode.Persistent)));
        server.RunAll();

        clients[0].Window = 0;
        Assert.Equal((true, false), (Lists(clients[0]), Lists(clients[1])));
        clients[0].Take(Large);
        Assert.True(Lists(clients[1]));

        bool Lists(ScriptedConnection client)
        {
            client.Arrive(Frame(OpCode.GetChildren, new GetChildrenRequest("/", Watch: false)));
            server.RunAll();
            return !client.IsClosed && client.SentBytes + client.Unsent > 50_000;
        }
    }

    [Fact]
    public void Large_reads_wait_for_output_memory_instead_of_disconnecting_their_clients()
    {
        using TrafficDriver server = WithLargeZnode(new TrafficLimits { MaxTotalUnread = 8 * Large });
        ScriptedConnection[] readers = Connect(server, 30);
        foreach (ScriptedConnection reader in readers)
        {
            reader.Window = 0;
            reader.Arrive(Read);
        }

        foreach (ScriptedConnection reader in readers)
        {
            server.RunAll();
            reader.Take(2 * Large);
        }

        server.RunAll();
        Assert.All(readers, static reader => Assert.True(!reader.IsClosed && reader.SentBytes > Large));
    }

    [Fact]
    public void Large_reads_are_delayed_only_briefly_by_clients_that_never_consume_their_responses()
    {
        using TrafficDriver server = WithLargeZnode(new TrafficLimits { MaxTotalUnread = 8 * Large });
        ScriptedConnection[] nonReader = Connect(server, 4);
        ScriptedConnection reader = server.Connect();
        foreach (ScriptedConnection client in nonReader)
        {
            client.Window = 0;
            client.Arrive(Read);
        }

        server.RunAll();
        reader.Arrive(Read);
        server.RunAll();
        Assert.InRange(reader.SentBytes, 0, 1000);
        server.Advance(LargeReadQueue.ReaderTimeout);
        Assert.InRange(reader.SentBytes, Large, Large + 1000);
    }

    [Fact]
    public void Writers_take_turns_and_reads_are_still_served_while_commits_are_slow()
    {
        using TrafficDriver server = new(new TrafficLimits { MaxBytesInFlight = 1000 });
        ScriptedConnection[] writers = Connect(server, 3);
        ScriptedConnection reader = server.Connect();
        server.AutoPersist = false;
        foreach (ScriptedConnection writer in writers)
            writer.Arrive([.. LargeWrite, .. LargeWrite, .. LargeWrite]);
        long before = reader.SentBytes;
        reader.Arrive(Frame(OpCode.Exists, new ExistsRequest("/", false)));

        for (int commits = 0; commits < writers.Length; commits++)
        {
            if (commits > 0)
                server.Persist();
            server.RunAll();
            Assert.InRange(server.Replica.BytesInFlight, 50_000, 51_000);
            Assert.True(reader.SentBytes > before);
        }

        Assert.All(writers, static writer => Assert.Equal(2 * LargeWrite.Length, writer.Unconsumed));
    }

    [Fact]
    public void A_client_with_a_backlog_does_not_limit_another_to_one_write_per_fsync()
    {
        using TrafficDriver server = new(new TrafficLimits { MaxOutstanding = 20 });
        ScriptedConnection[] writers = Connect(server, 2);
        server.AutoPersist = false;
        writers[0].Arrive([.. Enumerable.Repeat(SmallWrite, 100).SelectMany(static frame => frame)]);
        server.RunAll();
        writers[1].Arrive([.. Enumerable.Repeat(SmallWrite, 15).SelectMany(static frame => frame)]);
        server.RunAll();

        for (int fsyncs = 0; fsyncs < 2; fsyncs++)
        {
            server.Persist();
            server.RunAll();
        }

        Assert.Equal(0, writers[1].Unconsumed);
    }

    [Fact]
    public void Two_hundred_writes_that_are_each_followed_by_a_read_share_one_fsync()
    {
        using TrafficDriver server = new(new TrafficLimits());
        ScriptedConnection client = server.Connect();
        server.AutoPersist = false;
        byte[] pair = [.. SmallWrite, .. Frame(OpCode.GetChildren2, new GetChildren2Request("/", false))];
        for (int i = 0; i < 200; i++)
        {
            client.Arrive(pair);
            server.RunAll();
        }

        Assert.Equal(400, server.Replica.Statistics.Outstanding);
    }

    [Fact]
    public void Large_requests_are_buffered_in_arrival_order_and_wait_once_MaxReceivingBytes_is_reached()
    {
        using TrafficDriver server = new(new TrafficLimits { MaxReceivingBytes = 2 * LargeWrite.Length });
        ScriptedConnection[] writers = Connect(server, 4);
        foreach (ScriptedConnection writer in writers)
            writer.Arrive(LargeWrite.AsSpan(0, 100));
        server.RunAll();
        Assert.Equal([false, false, true, true], writers.Select(IsStalled));

        writers[0].Arrive([.. LargeWrite.AsSpan(100), .. LargeWrite.AsSpan(0, 100)]);
        server.RunAll();
        Assert.Equal([true, false, false, true], writers.Select(IsStalled));

        server.Replica.ExpireSession(((ConnectedClient)writers[1].Owner!).Link.SessionId);
        server.RunIteration();
        server.RunAll();
        Assert.Equal((true, false), (IsStalled(writers[0]), IsStalled(writers[3])));

        static bool IsStalled(ScriptedConnection connection) => ((ConnectedClient)connection.Owner!).IsStalled;
    }

    private static TrafficDriver WithLargeZnode(TrafficLimits limits)
    {
        TrafficDriver server = new(limits);
        server.Connect().Arrive(Frame(OpCode.Create, new CreateRequest("/large", new byte[Large], Acl.Open, CreateMode.Persistent)));
        server.RunAll();
        return server;
    }

    private static ScriptedConnection[] Connect(TrafficDriver server, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => server.Connect())];

    private static byte[] Frame<T>(OpCode operation, T request)
        where T : IJuteRecord<T>
    {
        using FrameBuffer bytes = new();
        RawClient.WriteFrame(bytes, 1, operation, request);
        return bytes.WrittenSpan.ToArray();
    }
}
