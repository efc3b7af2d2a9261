using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>
/// Tests that a slow ensemble keeps its leader with the default heartbeat timeout. At full scale, or with
/// <c>COORDINATION_LOAD_SECONDS=600</c>, each load lasts ten minutes.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class NoFalseElectionTests
{
    private const int Window = 50;

    private static readonly TimeSpan LoadTime = TimeSpan.FromSeconds(TestScale.Of("COORDINATION_LOAD_SECONDS", 2, 2, 600));

    [Fact]
    public async Task No_election_is_caused_by_full_load_or_mass_session_expiry_or_a_snapshot_transfer_or_slow_fsyncs()
    {
        Peers.Require(Peer.Strace);
        await using ProcessEnsemble ensemble = await StartAsync();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        int epoch = await ensemble.WriteAsync(leader);

        long requests = 0;
        await KeepsLeaderAsync("full load", async () => requests = await LoadAsync(ensemble.Members, Task.Delay(LoadTime, Cancellation)));
        await KeepsLeaderAsync("mass expiry", () => ExpireSessionsAsync(ensemble, leader));
        await KeepsLeaderAsync("a snapshot transfer", () => TransferSnapshotAsync(ensemble, leader));
        await KeepsLeaderAsync("2 s fsyncs", () => WriteWithSlowFsyncsAsync(ensemble, leader));
        TestReport.Line(
            $"liveness: no election in {LoadTime.TotalSeconds} s of full load ({requests} requests), mass expiry, a snapshot or 2 s fsyncs");

        async Task KeepsLeaderAsync(string phase, Func<Task> work)
        {
            await work();
            Assert.True(await HasSameLeaderAsync(ensemble, leader, epoch), $"The leader was lost during {phase}.\n{ensemble}");
        }
    }

    [Fact]
    public async Task A_link_delay_of_100_ms_causes_no_election()
    {
        await using ProcessEnsemble ensemble = await StartAsync();
        TimeSpan delay = TimeSpan.FromMilliseconds(100);
        await using FaultProxy first = LinkProxy.Delay(ensemble.QuorumPortOf(ensemble.Members[0]), delay);
        await using FaultProxy second = LinkProxy.Delay(ensemble.QuorumPortOf(ensemble.Members[1]), delay);
        await using FaultProxy third = LinkProxy.Delay(ensemble.QuorumPortOf(ensemble.Members[2]), delay);
        MemberProcess leader = await ensemble.RedirectAsync(
            new() { [ensemble.Members[0]] = first.Port, [ensemble.Members[1]] = second.Port, [ensemble.Members[2]] = third.Port });
        int epoch = await ensemble.WriteAsync(leader);

        long requests = await LoadAsync(ensemble.Members, Task.Delay(LoadTime, Cancellation));
        Assert.True(await HasSameLeaderAsync(ensemble, leader, epoch), ensemble.ToString());
        TestReport.Line($"liveness: no election in {LoadTime.TotalSeconds} s with 100 ms of link delay ({requests} requests)");
    }

    [Fact]
    public async Task A_blocked_event_loop_causes_no_election_but_pausing_the_whole_leader_does()
    {
        MemberLog log = new();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(
            3, new EmbeddedEnsembleOptions { SyncLimit = 3000, LoggerFactory = log }, Cancellation);
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(Cancellation);
        int epoch = leader.Epoch;

        await BlockAsync([leader], TimeSpan.FromSeconds(2));
        await BlockAsync(ensemble.Members.Where(member => member != leader), TimeSpan.FromSeconds(3));
        Assert.True(ensemble.Members.All(member => member.Epoch == epoch), log.ToString());
        Assert.DoesNotContain("Lost the leader", log.ToString(), StringComparison.Ordinal);

        await ensemble.PauseAsync(leader.Id, Cancellation);
        await Eventually.HoldsAsync(() => ensemble.Leader?.Epoch > epoch, EnsembleFaults.RecoveryTimeout, log.ToString, Cancellation);

        Task BlockAsync(IEnumerable<EmbeddedMember> members, TimeSpan time) =>
            Task.WhenAll(members.Select(member => member.Host!.CallAsync((_, _) => SpinWait.SpinUntil(static () => false, time))));
    }

    private static async Task<bool> HasSameLeaderAsync(ProcessEnsemble ensemble, MemberProcess leader, int epoch) =>
        await ensemble.WriteAsync(leader) == epoch && !ensemble.Members.Any(static member => member.HasLogged("Lost the leader"));

    /// <summary>Runs four clients per member, each sending pipelined writes and reads continuously.</summary>
    private static async Task<long> LoadAsync(IEnumerable<MemberProcess> members, Task until)
    {
        long[] counts = await Task.WhenAll(members.SelectMany(static member => Enumerable.Repeat(member, 4)).Select(async member =>
        {
            using RawClient client = await RawClient.ConnectAsync(member.Endpoint);
            string path = $"/load-{client.Session.SessionId:x}";
            await client.CreateAsync(path, []);
            long count = 0;
            for (; !until.IsCompleted; count += 2 * Window)
            {
                await PipelineAsync(client, Window, OpCode.SetData, new SetDataRequest(path, new byte[1000], -1));
                await PipelineAsync(client, Window, OpCode.GetData, new GetDataRequest(path, false));
            }

            return count;
        }));
        await until;
        return counts.Sum();
    }

    private static async Task ExpireSessionsAsync(ProcessEnsemble ensemble, MemberProcess leader)
    {
        using RawClient watcher = await RawClient.ConnectAsync(leader.Endpoint);
        await watcher.CreateAsync("/sessions", []);
        ParallelOptions parallel = new() { MaxDegreeOfParallelism = Window, CancellationToken = Cancellation };
        await Parallel.ForAsync(0, TestScale.Of(500, 500, 20_000), parallel, async (i, _) =>
        {
            using RawClient client = await RawClient.ConnectAsync(ensemble.Members[i % 3].Endpoint, timeoutMilliseconds: 4000);
            await PipelineAsync(client, 20, OpCode.Create, new CreateRequest("/sessions/e-", [], Acl.Open, CreateMode.EphemeralSequential));
        });
        await Eventually.HoldsAsync(
            async () => (await watcher.CallAsync(OpCode.Exists, new ExistsRequest("/sessions", false))).As<ExistsResponse>().Stat.NumChildren == 0,
            EnsembleFaults.RecoveryTimeout, ensemble.ToString, Cancellation);
    }

    private static async Task TransferSnapshotAsync(ProcessEnsemble ensemble, MemberProcess leader)
    {
        MemberProcess emptied = ensemble.Members.First(member => member != leader);
        await emptied.KillAsync();
        Directory.Delete(Path.Combine(emptied.DataDirectory, "version-2"), recursive: true);
        using (RawClient client = await RawClient.ConnectAsync(leader.Endpoint))
        {
            for (int i = TestScale.Of(2, 2, 40); i > 0; i--)
                await PipelineAsync(client, 100, OpCode.Create, new CreateRequest("/large-", new byte[100_000], Acl.Open, CreateMode.PersistentSequential));
        }

        emptied.Start();
        await LoadAsync(ensemble.Members.Where(member => member != emptied), ensemble.ServesAsync(Cancellation));
    }

    private static async Task WriteWithSlowFsyncsAsync(ProcessEnsemble ensemble, MemberProcess leader)
    {
        using RawClient client = await RawClient.ConnectAsync(leader.Endpoint);
        TimeSpan delay = TimeSpan.FromSeconds(2);
        await using RunningProcess first = await ensemble.Members[0].DelayFsyncsAsync(delay);
        await using RunningProcess second = await ensemble.Members[1].DelayFsyncsAsync(delay);
        await using RunningProcess third = await ensemble.Members[2].DelayFsyncsAsync(delay);
        for (int i = TestScale.Of(1, 1, 30); i > 0; i--)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/slow-{i}", [])).Header.Error);
    }

    private static async Task PipelineAsync<TRequest>(RawClient client, int count, OpCode operation, TRequest request)
        where TRequest : IJuteRecord<TRequest>
    {
        for (int i = 0; i < count; i++)
            await client.SendAsync(operation, request);
        for (int i = 0; i < count; i++)
            Assert.Equal(ErrorCode.Ok, (await client.ReadReplyAsync())?.Header.Error);
    }

    private static Task<ProcessEnsemble> StartAsync() => ProcessEnsemble.StartAsync(
        new ProcessEnsembleOptions { Steady = false, TickTime = 2000, SystemProperties = new Dictionary<string, string> { ["zookeeper.forceSnapshotSync"] = "true" } },
        Cancellation);
}
