using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Clients;

public sealed class IterationBudgetTests : IDisposable
{
    private const int Requests = 200;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Pipelined_requests_are_spread_over_several_loop_iterations_if_they_exceed_the_time_budget()
    {
        LinuxOnly.Require();
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path), time: new FastTime());
        using RawClient client = await server.ConnectAsync(60_000);

        List<long> received = [];
        TaskCompletionSource all = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int CheckOncePerIteration(Replica replica, ClientTraffic traffic)
        {
            received.Add(replica.Statistics.PacketsReceived);
            if (received[^1] - received[0] < Requests)
                _ = server.Host.CallAsync(CheckOncePerIteration);
            else
                all.SetResult();
            return 0;
        }

        // Block the event loop until the requests have arrived, so that FastTime, which jumps at every read, does not expire the session.
        using ManualResetEventSlim sent = new();
        Task<int> begun = server.Host.CallAsync((replica, traffic) => sent.Wait(Hang.Limit) ? CheckOncePerIteration(replica, traffic) : -1);
        using FrameBuffer pipeline = new();
        for (int i = 0; i < Requests; i++)
            RawClient.WriteFrame(pipeline, i, OpCode.GetAllChildrenNumber, new GetAllChildrenNumberRequest("/zookeeper"));
        await client.SendBytesAsync(pipeline.WrittenMemory);
        sent.Set();
        Assert.Equal(0, await begun);
        for (int i = 0; i < Requests; i++)
            Assert.Equal(i, (await client.ReadReplyAsync())!.Header.Xid);

        await all.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        long max = received.Zip(received.Skip(1), static (before, after) => after - before).Max();
        Assert.InRange(max, 1, 4);
    }

    [Fact]
    public async Task Reads_queued_after_a_write_are_spread_over_several_iterations_if_they_exceed_the_time_budget()
    {
        LinuxOnly.Require();
        await using TestServer server = await TestServer.StartAsync(TestServer.Options(_directory.Path), time: new FastTime());
        using RawClient client = await server.ConnectAsync(60_000);
        const int reads = 100;

        List<long> sent = [];
        TaskCompletionSource all = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int CheckOncePerIteration(Replica replica, ClientTraffic traffic)
        {
            // FastTime also advances during the fsync, so keep the session from expiring.
            replica.KeepAlive(replica.Links.Single());
            sent.Add(replica.Statistics.PacketsSent);
            if (sent[^1] - sent[0] < reads + 1)
                _ = server.Host.CallAsync(CheckOncePerIteration);
            else
                all.SetResult();
            return 0;
        }

        using ManualResetEventSlim written = new();
        Task<int> begun = server.Host.CallAsync((replica, traffic) => written.Wait(Hang.Limit) ? CheckOncePerIteration(replica, traffic) : -1);
        using FrameBuffer pipeline = new();
        RawClient.WriteFrame(pipeline, 0, OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        for (int i = 1; i <= reads; i++)
            RawClient.WriteFrame(pipeline, i, OpCode.GetAllChildrenNumber, new GetAllChildrenNumberRequest("/zookeeper"));
        await client.SendBytesAsync(pipeline.WrittenMemory);
        written.Set();
        Assert.Equal(0, await begun);
        for (int i = 0; i <= reads; i++)
            Assert.Equal(i, (await client.ReadReplyAsync())!.Header.Xid);

        await all.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        long max = sent.Zip(sent.Skip(1), static (before, after) => after - before).Max();
        Assert.InRange(max, 1, 6);
    }

    /// <summary>A clock that jumps 3 ms ahead each time it is read.</summary>
    private sealed class FastTime : TimeProvider
    {
        private long _lead;

        public override long GetTimestamp() => base.GetTimestamp() + (Interlocked.Increment(ref _lead) * 3 * TimestampFrequency / 1000);
    }
}
