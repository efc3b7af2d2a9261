using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Clients;

/// <summary>Unread output is limited in size and time. A client that keeps reading is not disconnected.</summary>
public sealed class UnreadOutputTests
{
    private const int Bound = 16 << 10;
    private const int Seconds = 1_000;

    private static readonly TrafficLimits Limits = new()
    {
        PauseReadingAt = Bound,
        MaxBacklog = 16 * Bound,
        UnreadTime = TimeSpan.FromSeconds(30),
    };

    [Theory]
    [InlineData(OpCode.Ping)]
    [InlineData(OpCode.GetData)]
    public void Client_that_never_reads_is_paused_and_then_disconnected_after_maxUnreadTime(OpCode operation)
    {
        using TrafficDriver server = new(Limits);
        ScriptedConnection nonReader = server.Connect();
        ScriptedConnection other = server.Connect();
        nonReader.Window = 0;

        // Send requests one at a time until their replies would total ten times the output limit.
        byte[] request = Frame(operation);
        for (int asked = 0; asked < 10 * Bound / 16 && !nonReader.IsCut; asked++)
        {
            nonReader.Arrive(request);
            server.RunAll();
            Assert.InRange(server.Traffic.UnreadBytes, 0, 2 * Bound);
        }

        Assert.True(nonReader.Unconsumed > 0, "The server must stop reading at the limit.");
        server.Advance(30 * Seconds - 1);
        Assert.False(nonReader.IsCut);
        server.Advance(1);
        Assert.True(nonReader.IsCut);
        Assert.False(other.IsClosed);
        Assert.Equal(0, server.Traffic.UnreadBytes);
        Assert.Contains(server.Log, static line => line.StartsWith("211 ", StringComparison.Ordinal) && line.Contains("maxUnreadTime", StringComparison.Ordinal));
    }

    [Fact]
    public void Client_that_slowly_reads_a_reply_of_ten_times_the_output_limit_is_not_disconnected()
    {
        using TrafficDriver server = new(Limits);
        ScriptedConnection slow = server.Connect();
        slow.Arrive(Frame(OpCode.Create, new CreateRequest("/large", new byte[10 * Bound], Acl.Open, CreateMode.Persistent)));
        server.RunAll();
        slow.Window = 0;
        slow.Arrive(Frame(OpCode.GetData, new GetDataRequest("/large", false)));
        server.RunAll();
        Assert.InRange(server.Traffic.UnreadBytes, 10 * Bound, 11 * Bound);

        // Read slightly more than the output limit every 30 s, which is just enough to restart the timeout for unread output.
        for (int taken = 0; taken < 10; taken++)
        {
            Assert.True(slow.IsSending);
            server.Advance(15 * Seconds);
            slow.Take(Bound + 64);
            server.Advance(15 * Seconds);
            Assert.False(slow.IsClosed, $"after {taken} times the bound");
        }

        slow.Take(Bound);
        server.RunAll();
        Assert.Equal(0, server.Traffic.UnreadBytes);
        server.Advance(3600 * Seconds);
        Assert.False(slow.IsClosed);
    }

    /// <summary>The client sends all requests before it reads, and the server produces the responses over several iterations.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Client_that_pipelines_large_reads_after_a_write_is_disconnected_only_if_it_never_consumes_the_replies(bool reads)
    {
        const int Reads = 100;
        using TrafficDriver server = new(Limits with { BytesPerIteration = 10 * TrafficLimits.RequestCost });
        ScriptedConnection client = server.Connect();
        ScriptedConnection other = server.Connect();
        client.Arrive(Frame(OpCode.Create, new CreateRequest("/large", new byte[4 * Bound], Acl.Open, CreateMode.Persistent)));
        server.RunAll();
        server.AutoPersist = false;
        client.Arrive(Frame(OpCode.SetData, new SetDataRequest("/large", new byte[4 * Bound], -1)));
        for (int i = 0; i < Reads; i++)
            client.Arrive(Frame(OpCode.GetData, new GetDataRequest("/large", true)));
        server.RunAll();
        Assert.Equal(Reads, server.Replica.Statistics.Outstanding - 1);

        client.Window = 0;
        server.AutoPersist = true;
        server.Persist();
        Assert.InRange(server.RunAll(), 5, Reads);
        Assert.InRange(server.Traffic.UnreadBytes, Reads * 4 * Bound, Reads * 5 * Bound);

        // A watch event after the responses makes the server check the output size again.
        other.Arrive(Frame(OpCode.SetData, new SetDataRequest("/large", [], -1)));
        server.RunAll();
        Assert.False(client.IsClosed);
        if (reads)
            client.Take(long.MaxValue / 4);
        server.RunAll();
        server.Advance(30 * Seconds);
        Assert.Equal(!reads, client.IsCut);
        Assert.Equal(0, server.Traffic.UnreadBytes);
    }

    /// <summary>
    /// The server does not process a client's pings while that client has unread responses. The session would therefore expire, unless the
    /// server counts the client's progress in reading those responses as a sign of life.
    /// </summary>
    [Fact]
    public void Session_stays_alive_while_its_client_reads_responses()
    {
        using TrafficDriver server = new(Limits, new ReplicaOptions { SessionIdSeedMilliseconds = 1, TickMilliseconds = 1 * Seconds });
        server.Ticks = true;
        ScriptedConnection slow = server.Connect(timeout: 4 * Seconds);
        slow.Arrive(Frame(OpCode.Create, new CreateRequest("/large", new byte[10 * Bound], Acl.Open, CreateMode.Persistent)));
        server.RunAll();
        slow.Window = 0;
        slow.Arrive(Frame(OpCode.GetData, new GetDataRequest("/large", false)));
        server.RunAll();
        for (int second = 0; second < 60; second++)
        {
            slow.Arrive(Frame(OpCode.Ping));
            slow.Take(Bound / 8);
            server.Advance(Seconds);
            Assert.False(slow.IsClosed, $"after {second} seconds");
        }

        for (int second = 0; second < 6; second++)
            server.Advance(Seconds);
        Assert.True(slow.IsClosed || server.Replica.Statistics.SessionsExpired == 1);
    }

    /// <summary>
    /// The server sees a client's progress in reading only in steps the size of a socket buffer. For a slow client these steps can be more
    /// than a session timeout apart, so the mere arrival of a ping must also keep the session alive.
    /// </summary>
    [Fact]
    public void Session_stays_alive_while_its_client_sends_pings_that_are_not_yet_processed()
    {
        using TrafficDriver server = new(Limits, new ReplicaOptions { SessionIdSeedMilliseconds = 1, TickMilliseconds = 1 * Seconds });
        server.Ticks = true;
        ScriptedConnection slow = server.Connect(timeout: 4 * Seconds);
        slow.Arrive(Frame(OpCode.Create, new CreateRequest("/large", new byte[10 * Bound], Acl.Open, CreateMode.Persistent)));
        server.RunAll();
        slow.Window = 0;
        slow.Arrive(Frame(OpCode.GetData, new GetDataRequest("/large", false)));
        server.RunAll();
        for (int second = 1; second <= 60; second++)
        {
            slow.Arrive(Frame(OpCode.Ping));
            if (second % 20 == 0)
                slow.Take(2 * Bound);
            server.Advance(Seconds);
            Assert.False(slow.IsClosed, $"after {second} seconds");
        }

        Assert.Equal(0, server.Replica.Statistics.SessionsExpired);
    }

    [Fact]
    public void Reading_one_byte_per_second_does_not_extend_maxUnreadTime()
    {
        using TrafficDriver server = new(Limits);
        ScriptedConnection slow = server.Connect();
        slow.Window = 0;
        for (int i = 0; i < 2000; i++)
            slow.Arrive(Frame(OpCode.Ping));
        server.RunAll();
        for (int second = 0; second < 30; second++)
        {
            Assert.False(slow.IsCut);
            slow.Take(1);
            server.Advance(Seconds);
        }

        Assert.True(slow.IsCut);
    }

    [Fact]
    public void Unread_events_over_the_backlog_limit_disconnect_the_client_immediately()
    {
        using TrafficDriver server = new(Limits);
        ScriptedConnection nonReader = server.Connect();
        nonReader.Arrive(Frame(OpCode.AddWatch, new AddWatchRequest("/", AddWatchMode.PersistentRecursive)));
        server.RunAll();
        nonReader.Window = 0;
        ScriptedConnection writer = server.Connect();
        long max = 0;
        for (int i = 0; i < 10_000 && !nonReader.IsCut; i++)
        {
            writer.Arrive(Frame(OpCode.Create, new CreateRequest($"/n{i:d9}", [], Acl.Open, CreateMode.Persistent)));
            server.RunAll();
            max = Math.Max(max, server.Traffic.UnreadBytes);
        }

        Assert.True(nonReader.IsCut);
        Assert.False(writer.IsClosed);
        Assert.InRange(max, Limits.MaxBacklog, Limits.MaxBacklog + Bound);
        Assert.Contains(server.Log, static line => line.StartsWith("202 ", StringComparison.Ordinal));
    }

    [Fact]
    public void Clients_with_the_most_unread_output_are_disconnected_when_the_total_exceeds_its_limit()
    {
        const int Clients = 100;
        using TrafficDriver server = new(Limits with { MaxTotalUnread = Clients * Bound / 10 });
        ScriptedConnection[] nonReader = [.. Enumerable.Range(0, Clients).Select(_ => server.Connect())];
        foreach (ScriptedConnection one in nonReader)
            one.Window = 0;
        ScriptedConnection modest = server.Connect();
        modest.Window = 0;
        modest.Arrive(Frame(OpCode.Ping));

        // The clients' unread output adds up to ten times the server-wide limit, but each client stays within the per-client limit.
        for (int i = 0; i < Clients; i++)
        {
            for (int sent = 0; sent < Bound / 20; sent++)
                nonReader[i].Arrive(Frame(OpCode.Ping));
            server.RunAll();
            Assert.InRange(server.Traffic.UnreadBytes, 0, Limits.MaxTotalUnread);
            Assert.InRange(server.Traffic.UnreadBytes, 0, Clients * Bound / 10);
            Assert.Equal(server.Traffic.UnreadBytes, server.Metrics.UnreadBytes);
        }

        Assert.InRange(nonReader.Count(static one => one.IsCut), Clients * 8 / 10, Clients - 1);
        Assert.False(modest.IsClosed);
        Assert.Contains(server.Log, static line => line.StartsWith("212 ", StringComparison.Ordinal));
    }

    [Fact]
    public void Server_limits_the_total_size_of_requests_queued_behind_a_write_and_still_answers_all_of_them()
    {
        const int Each = 100 << 10;
        TrafficLimits limits = new() { MaxWaitingBytes = Each };
        using TrafficDriver server = new(limits);
        ScriptedConnection client = server.Connect();
        server.AutoPersist = false;
        client.Arrive(Frame(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent)));
        SetWatches2 none = new(0, [], [], [], [], []);
        for (int i = 0; i < 20; i++)
            client.Arrive(Frame(OpCode.SetWatches2, none with { Exist = [new string('p', Each)] }));
        server.RunAll();
        Assert.InRange(server.Replica.Statistics.WaitingBytes, Each, 2 * Each);

        server.AutoPersist = true;
        long before = server.Replica.Statistics.PacketsSent;
        server.Persist();
        server.RunAll();
        Assert.Equal(21, server.Replica.Statistics.PacketsSent - before);
        Assert.Equal(0, server.Replica.Statistics.WaitingBytes);
    }

    [Fact]
    public void Requests_per_connection_and_loop_iteration_are_limited_so_that_other_clients_are_served()
    {
        TrafficLimits limits = new();
        int slice = limits.BytesPerIteration / TrafficLimits.RequestCost;
        using TrafficDriver server = new(limits);
        ScriptedConnection greedy = server.Connect();
        ScriptedConnection other = server.Connect();
        using FrameBuffer bytes = new();
        for (int i = 0; i < 10 * slice; i++)
            RawClient.WriteFrame(bytes, WellKnownXid.Ping, OpCode.Ping, default(EmptyRecord));
        greedy.Arrive(bytes.WrittenSpan);
        other.Arrive(Frame(OpCode.Ping));

        long before = server.Replica.Statistics.PacketsReceived;
        long took = other.SentBytes;
        server.RunIteration();
        Assert.InRange(server.Replica.Statistics.PacketsReceived - before, 2, slice + 1);
        Assert.True(other.SentBytes > took);
        Assert.InRange(server.RunAll(), 9, 12);
        Assert.Equal(10 * slice + 1, server.Replica.Statistics.PacketsReceived - before);
    }

    private static byte[] Frame(OpCode operation) => operation == OpCode.GetData
        ? Frame(operation, new GetDataRequest("/", false))
        : Frame(operation, default(EmptyRecord));

    private static byte[] Frame<T>(OpCode operation, T request)
        where T : IJuteRecord<T>
    {
        using FrameBuffer bytes = new();
        RawClient.WriteFrame(bytes, operation == OpCode.Ping ? WellKnownXid.Ping : 1, operation, request);
        return bytes.WrittenSpan.ToArray();
    }
}
