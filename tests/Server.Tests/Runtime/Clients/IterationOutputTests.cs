using Coordination.Protocol;
using Coordination.Server.Network;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Clients;

/// <summary>
/// The server checks how much output its clients have left unread only between event loop iterations, so each iteration must produce a
/// bounded amount. A client that keeps reading still receives all of its responses.
/// </summary>
public sealed class IterationOutputTests
{
    private const int Clients = 20;
    private const int Reads = 10;
    private const int Large = 32 << 10;
    private const int Bound = 8 * Large;

    private static readonly TrafficLimits Limits = new() { MaxIterationOutput = Bound, PauseReadingAt = 100 * Large };

    private static readonly ReplicaOptions Options = new()
    {
        SessionIdSeedMilliseconds = 1,
        TickMilliseconds = 1_000_000,
        MaxIterationOutputBytes = Bound,
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Output_per_loop_iteration_is_bounded_and_every_request_is_answered(bool behindWrites)
    {
        using TrafficDriver server = new(Limits, Options);
        ScriptedConnection[] clients = [.. Enumerable.Range(0, Clients).Select(_ => server.Connect())];
        Send(clients[0], OpCode.Create, new CreateRequest("/large", new byte[Large], Acl.Open, CreateMode.Persistent));
        server.RunAll();

        long before = server.Replica.Statistics.PacketsSent;
        foreach (ScriptedConnection client in clients)
        {
            if (behindWrites)
                Send(client, OpCode.SetData, new SetDataRequest("/", [], -1));
            for (int i = 0; i < Reads; i++)
                Send(client, OpCode.GetData, new GetDataRequest("/large", false));
        }

        Assert.InRange(MaxOutputPerIteration(server), Large, Bound + (2 * Large));
        Assert.Equal(Clients * (Reads + (behindWrites ? 1 : 0)), server.Replica.Statistics.PacketsSent - before);
        Assert.All(clients, static client => Assert.False(client.IsClosed));
    }

    /// <summary>
    /// Clients are served round robin. Depending on <paramref name="budget"/>, each connection runs one request or many per event loop
    /// iteration.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(1 << 20)]
    public void Client_with_one_request_is_not_starved_by_clients_with_many_pipelined_requests(int budget)
    {
        using TrafficDriver server = new(Limits with { BytesPerIteration = budget }, Options);
        ScriptedConnection[] clients = [.. Enumerable.Range(0, Clients).Select(_ => server.Connect())];
        Send(clients[0], OpCode.Create, new CreateRequest("/large", new byte[Large], Acl.Open, CreateMode.Persistent));
        server.RunAll();
        ScriptedConnection modest = clients[^1];
        long before = modest.SentBytes;
        foreach (ScriptedConnection client in clients)
        {
            for (int i = 0; i < (client == modest ? 1 : 100); i++)
                Send(client, OpCode.GetData, new GetDataRequest("/large", false));
        }

        int iterations = 0;
        for (; modest.SentBytes == before; iterations++)
            server.RunIteration();
        Assert.InRange(iterations, 1, Clients);
    }

    [Fact]
    public void Watch_event_output_per_loop_iteration_is_bounded()
    {
        const int Changes = 500;
        using TrafficDriver server = new(Limits, Options);
        ScriptedConnection[] watchers = [.. Enumerable.Range(0, Clients).Select(_ => server.Connect())];
        foreach (ScriptedConnection watcher in watchers)
            Send(watcher, OpCode.AddWatch, new AddWatchRequest("/", AddWatchMode.PersistentRecursive));
        server.RunAll();
        long before = server.Replica.Statistics.PacketsSent;

        // Commit all the writes at once.
        ScriptedConnection writer = server.Connect();
        server.AutoPersist = false;
        for (int i = 0; i < Changes; i++)
            Send(writer, OpCode.Create, new CreateRequest($"/n{i:d99}", [], Acl.Open, CreateMode.Persistent));
        server.RunAll();
        long written = server.Replica.Statistics.OutputBytes;
        server.Persist();
        Assert.InRange(server.Replica.Statistics.OutputBytes - written, Bound, Bound + 10_000);
        Assert.InRange(MaxOutputPerIteration(server), 10_000, Bound + 10_000);
        Assert.Equal((Changes * (Clients + 1)) + 1, server.Replica.Statistics.PacketsSent - before);
    }

    [Fact]
    public void Transaction_whose_watch_events_exceed_MaxEventBytes_disconnects_only_some_watchers()
    {
        const int Changes = 100;
        const int Event = 100;
        using TrafficDriver server = new(Limits, Options with { MaxEventBytes = Clients * Changes * Event / 4 });
        ScriptedConnection[] watchers = [.. Enumerable.Range(0, Clients).Select(_ => server.Connect())];
        foreach (ScriptedConnection watcher in watchers)
            Send(watcher, OpCode.AddWatch, new AddWatchRequest("/", AddWatchMode.PersistentRecursive));
        server.RunAll();
        foreach (ScriptedConnection watcher in watchers)
            watcher.Window = 0;

        ScriptedConnection writer = server.Connect();
        writer.Transcript = new MemoryStream();
        MultiOperation[] creates = [.. Enumerable.Range(0, Changes).Select(static i => new MultiOperation(OpCode.Create, $"/n{i:d70}", [], Acl.Open))];
        Send(writer, OpCode.Multi, new MultiRequest(creates));
        server.RunAll();

        Assert.InRange(watchers.Count(static watcher => watcher.IsClosed), Clients / 2, Clients - 2);
        Assert.InRange(server.Traffic.UnreadBytes, Changes * Event, Clients * Changes * Event / 4 * 11 / 10);
        Assert.Equal(Changes + 1, server.Replica.State.Tree.Find("/")!.Value.ChildCount);
        Assert.False(writer.IsClosed);
        Assert.InRange(writer.Transcript.Length, Changes * 70, Changes * 100);

        // The remaining watchers receive every event.
        Assert.All(watchers.Where(static watcher => !watcher.IsClosed), static watcher => Assert.InRange(watcher.Unsent, Changes * Event, 2 * Changes * Event));
    }

    /// <summary>The client requests more response bytes than the server queues for one connection, and reads all of them.</summary>
    [Fact]
    public void Client_that_reads_its_replies_is_not_disconnected_for_large_reads_queued_after_its_writes()
    {
        const int Data = 9_000;
        const int Asked = 6;
        using TrafficDriver server = new(new TrafficLimits(), Options with { MaxQueuedOutputBytes = 4 * 70 * Data });
        ScriptedConnection client = server.Connect();
        MultiRequest reads = new([.. Enumerable.Repeat(new MultiOperation(OpCode.GetData, "/large"), 70)]);
        server.AutoPersist = false;
        Send(client, OpCode.Create, new CreateRequest("/large", new byte[Data], Acl.Open, CreateMode.Persistent));
        for (int i = 0; i < Asked; i++)
            Send(client, OpCode.MultiRead, reads);
        Send(client, OpCode.SetData, new SetDataRequest("/large", [], -1));
        Send(client, OpCode.MultiRead, reads);
        server.RunAll();

        long before = client.SentBytes;
        server.AutoPersist = true;
        server.Persist();
        server.RunAll();
        Assert.False(client.IsClosed);
        Assert.InRange(client.SentBytes - before, Asked * 70L * Data, (Asked * 70L * Data) + 100_000);
        Assert.Equal(0, server.Replica.Statistics.Outstanding);
    }

    /// <summary>Each response will contain the large znode, which does not exist yet when the reads are queued.</summary>
    [Fact]
    public void Responses_to_reads_queued_after_an_uncommitted_write_are_buffered_only_up_to_a_limit()
    {
        const int Data = 900_000;
        TrafficLimits limits = new();
        using TrafficDriver server = new(limits);
        ScriptedConnection client = server.Connect();
        client.Window = 0;
        server.AutoPersist = false;
        Send(client, OpCode.Create, new CreateRequest("/large", new byte[Data], Acl.Open, CreateMode.Persistent));
        for (int i = 0; i < 100; i++)
            Send(client, OpCode.GetData, new GetDataRequest("/large", false));
        Send(client, OpCode.GetChildren, new GetChildrenRequest("/", false));
        server.RunAll();
        server.AutoPersist = true;
        server.Persist();
        server.RunAll();
        Assert.InRange(server.Traffic.UnreadBytes, limits.MaxWaitingResponseBytes - Data, limits.MaxWaitingResponseBytes + Data);

        client.Take(long.MaxValue / 4);
        server.RunAll();
        Assert.False(client.IsClosed);
        Assert.InRange(client.SentBytes, 100L * Data, 101L * Data);
    }

    /// <summary>Runs iterations until no work remains, and returns the most client output that one iteration produced.</summary>
    private static long MaxOutputPerIteration(TrafficDriver server)
    {
        long max = 0;
        for (int iterations = 0; server.HasWaiting; iterations++)
        {
            Assert.InRange(iterations, 0, 10_000);
            long before = server.Replica.Statistics.OutputBytes;
            server.RunIteration();
            max = Math.Max(max, server.Replica.Statistics.OutputBytes - before);
        }

        return max;
    }

    private static void Send<T>(ScriptedConnection client, OpCode operation, T request)
        where T : IJuteRecord<T>
    {
        using FrameBuffer bytes = new();
        RawClient.WriteFrame(bytes, 1, operation, request);
        client.Arrive(bytes.WrittenSpan);
    }
}
