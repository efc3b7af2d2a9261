using System.Diagnostics;
using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Restarts a follower while a client sends 60 writes of 10 KB per second.</summary>
[Collection(nameof(Exclusive))]
public sealed class CatchUpUnderLoadTests
{
    private const int ValueSize = 10_000;
    private const int Window = 100;

    private static readonly SetDataRequest Write = new("/value", new byte[ValueSize], -1);

    /// <summary>Uses the default settings, a 40 MB tree and a 150 MB log, of which the follower misses 11 MB.</summary>
    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task A_restarted_follower_joins_while_writes_continue(MemberKind kind)
    {
        const long MaxBytesRead = 40_000_000;
        LinuxOnly.Require();
        await using ProcessEnsemble ensemble = await StartAsync(tickTime: 2000, initLimit: 10);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess follower = ensemble.Members.First(member => member != leader);
        using RawClient client = await RawClient.ConnectAsync(leader.Endpoint);
        await FillAsync(client, znodes: 4000);
        while (!leader.HasLogged("Wrote the snapshot"))
            await PipelineAsync(client, 1000, OpCode.SetData, Write with { Data = [] }, window: 1000);
        await PipelineAsync(client, 14_000, OpCode.SetData, Write);
        int epoch = await ensemble.WriteAsync(follower);
        await follower.StopAsync();
        await PipelineAsync(client, 1100, OpCode.SetData, Write);

        long before = BytesRead(leader);
        long start = Stopwatch.GetTimestamp();
        follower.Kind = kind;
        follower.Start();
        await WriteUntilAsync(ensemble, client, async () => BytesRead(leader) - before > MaxBytesRead || await FollowsAsync(follower));

        long read = BytesRead(leader) - before;
        Assert.True(read <= MaxBytesRead, $"The leader read {read} bytes.\n{ensemble}");
        TestReport.Line($"catch-up: {kind} joined in {Stopwatch.GetElapsedTime(start).TotalSeconds:0.0} s; the leader read {read} bytes");
        Assert.True(leader.HasLogged($"(server {follower.Id}): AskFiles from"), ensemble.ToString());
        Assert.False(leader.HasLogged($"(server {follower.Id}): Snapshot from 0x{epoch:x}"), ensemble.ToString());
        await AssertCaughtUpAsync(client, follower, epoch);
    }

    [Fact]
    public async Task A_follower_that_cannot_catch_up_causes_a_warning_and_joins_once_its_link_is_faster()
    {
        await using ProcessEnsemble ensemble = await StartAsync(tickTime: 1000, initLimit: 30);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess follower = ensemble.Members.First(member => member != leader);
        int epoch = await ensemble.WriteAsync(follower);
        await follower.StopAsync();
        using RawClient client = await RawClient.ConnectAsync(leader.Endpoint);
        await FillAsync(client, znodes: 2000);
        int bytesPerSecond = 150_000;
        await using FaultProxy proxy = LinkProxy.Throttle(ensemble.QuorumPortOf(leader), () => Volatile.Read(ref bytesPerSecond));
        string settings = await File.ReadAllTextAsync(follower.ConfigurationFile, Cancellation);
        settings = settings.Replace($":{ensemble.QuorumPortOf(leader)}:", $":{proxy.Port}:", StringComparison.Ordinal);
        await File.WriteAllTextAsync(follower.ConfigurationFile, settings, Cancellation);

        follower.Start();
        await WriteUntilAsync(ensemble, client, () => Task.FromResult(leader.HasLogged($"Server {follower.Id} is not catching up")));
        Assert.False(await FollowsAsync(follower));

        Volatile.Write(ref bytesPerSecond, int.MaxValue);
        await WriteUntilAsync(ensemble, client, () => FollowsAsync(follower));
        await AssertCaughtUpAsync(client, follower, epoch);
    }

    private static async Task AssertCaughtUpAsync(RawClient client, MemberProcess follower, int epoch)
    {
        RawReply last = await client.CallAsync(OpCode.SetData, Write with { Data = [1, 2, 3] });
        Assert.Equal(epoch, new Zxid(last.Header.Zxid).Epoch);
        using RawClient reader = await RawClient.ConnectAsync(follower.Endpoint);
        await reader.CallAsync(OpCode.Sync, new SyncRequest("/"));
        Assert.Equal([1, 2, 3], await reader.ReadAsync("/value"));
    }

    private static async Task<bool> FollowsAsync(MemberProcess member) => await member.ModeAsync(Cancellation) == "follower";

    /// <summary>
    /// Writes 60 times per second until the condition holds. Every write must succeed. Polling runs concurrently and never delays a write.
    /// </summary>
    private static async Task WriteUntilAsync(ProcessEnsemble ensemble, RawClient client, Func<Task<bool>> condition)
    {
        Task waiting = Eventually.HoldsAsync(condition, EnsembleFaults.RecoveryTimeout, ensemble.ToString, Cancellation);
        using PeriodicTimer timer = new(TimeSpan.FromSeconds(1.0 / 60));
        while (!waiting.IsCompleted && await timer.WaitForNextTickAsync(Cancellation))
            await PipelineAsync(client, 1, OpCode.SetData, Write);
        await waiting;
    }

    private static async Task FillAsync(RawClient client, int znodes)
    {
        await client.CreateAsync("/value", []);
        CreateRequest create = new("/n-", new byte[ValueSize], Acl.Open, CreateMode.PersistentSequential);
        await PipelineAsync(client, znodes, OpCode.Create, create);
    }

    private static async Task PipelineAsync<TRequest>(RawClient client, int count, OpCode operation, TRequest request, int window = Window)
        where TRequest : IJuteRecord<TRequest>
    {
        for (; count > 0; count -= window)
        {
            for (int i = 0; i < Math.Min(count, window); i++)
                await client.SendAsync(operation, request);
            for (int i = 0; i < Math.Min(count, window); i++)
                Assert.Equal(ErrorCode.Ok, (await client.ReadReplyAsync())?.Header.Error);
        }
    }

    /// <summary>The bytes that a process has read from files, including those that came from the page cache.</summary>
    private static long BytesRead(MemberProcess member) => long.Parse(
        File.ReadLines($"/proc/{member.Process.Id}/io").First(static line => line.StartsWith("rchar:", StringComparison.Ordinal))[6..],
        CultureInfo.InvariantCulture);

    private static Task<ProcessEnsemble> StartAsync(int tickTime, int initLimit) => ProcessEnsemble.StartAsync(
        new ProcessEnsembleOptions
        {
            Steady = false,
            TickTime = tickTime,
            Configuration = new Dictionary<string, string> { ["initLimit"] = $"{initLimit}", ["syncLimit"] = "5" },
            SystemProperties = new Dictionary<string, string> { ["zookeeper.preAllocSize"] = "65536" },
        },
        Cancellation);
}
