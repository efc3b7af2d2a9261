using System.Diagnostics;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Tests a lock that nine clients on three server processes share, while one member's fsyncs are slow.</summary>
[Collection(nameof(Exclusive))]
public sealed class SlowMemberDiskTests : IAsyncDisposable
{
    private readonly List<CoordinationClient> _clients = [];
    private int _holders;
    private long _fencingToken = -1;
    private long _grants;
    private volatile bool _isStopping;

    [Fact]
    [Trait("Category", "Gate")]
    public Task Clients_leave_a_follower_whose_fsyncs_are_slow() => RunAsync(isLeader: false, milliseconds: 800);

    [Theory]
    [InlineData(800, Traits = ["Category", "Safety"])]
    [InlineData(30_000)]
    public Task A_lock_keeps_one_holder_while_a_leader_with_a_slow_disk_hands_over(int milliseconds) => RunAsync(isLeader: true, milliseconds);

    public async ValueTask DisposeAsync() => await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));

    private async Task RunAsync(bool isLeader, int milliseconds)
    {
        Peers.Require(Peer.Strace);
        await using ProcessEnsemble ensemble =
            await ProcessEnsemble.StartAsync(new ProcessEnsembleOptions { Steady = false, TickTime = 2000 }, Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess slow = ensemble.Members.First(member => (member == leader) == isLeader);
        MemberProcess[] others = [.. ensemble.Members.Where(member => member != slow)];
        foreach (MemberProcess member in (MemberProcess[])[slow, .. others])
            await ConnectThreeAsync(ensemble, member);
        IDistributedLockHandle kept = await _clients[0].CreateLock("/kept").AcquireAsync(Cancellation);
        Task contenders = Task.WhenAll(_clients.Select(ContendAsync));
        double healthy = await MeasureRateAsync();

        await using RunningProcess delay = await slow.DelayFsyncsAsync(TimeSpan.FromMilliseconds(milliseconds));
        long start = Stopwatch.GetTimestamp();
        await Eventually.HoldsAsync(async () => (await Task.WhenAll(others.Select(CountSessionsAsync))).Sum() == _clients.Count, ensemble.ToString);
        TimeSpan moved = Stopwatch.GetElapsedTime(start);
        double degraded = await MeasureRateAsync();
        await Eventually.HoldsAsync(async () => await slow.ModeAsync(Cancellation) != "leader", ensemble.ToString);
        _isStopping = true;
        await contenders.WaitAsync(Hang.Limit, Cancellation);

        Assert.False(kept.HandleLostToken.IsCancellationRequested);
        Assert.Null(await _clients[^1].CreateLock("/kept").TryAcquireAsync(Cancellation));
        Assert.True(slow.HasLogged($"disk is slow: fsyncs in '{slow.LogDirectory}'"), slow.ToString());
        Assert.DoesNotContain(others, static member => member.HasLogged("disk is slow"));
        if (!isLeader)
            Assert.Contains("zk_disk_slow\t1", await slow.SendCommandAsync("mntr", Cancellation), StringComparison.Ordinal);
        TestReport.Line($"slow disk ({milliseconds} ms, {(isLeader ? "leader" : "follower")}): clients moved in {moved.TotalSeconds:f1} s; "
            + $"{healthy:f1} grants/s before, {degraded:f1} after");
        await DisposeAsync();

        async Task<double> MeasureRateAsync()
        {
            (long since, long before) = (Stopwatch.GetTimestamp(), Interlocked.Read(ref _grants));
            await Eventually.HoldsAsync(() => contenders.IsCompleted || Interlocked.Read(ref _grants) >= before + 27, ensemble.ToString);
            return (Interlocked.Read(ref _grants) - before) / Stopwatch.GetElapsedTime(since).TotalSeconds;
        }
    }

    private static async Task<int> CountSessionsAsync(MemberProcess member) =>
        (await member.SendCommandAsync("cons", Cancellation)).AsSpan().Count("sid=0x");

    /// <summary>Creates clients that know all members, and keeps three that happen to connect to the given one.</summary>
    private async Task ConnectThreeAsync(ProcessEnsemble ensemble, MemberProcess member)
    {
        for (int count = 0; count < 3;)
        {
            CoordinationClient client = TestClient.Create(ensemble.ConnectionString, clock: TimeProvider.System);
            await client.ConnectAsync(Cancellation);
            if (await CountSessionsAsync(member) == count)
            {
                await client.DisposeAsync();
                continue;
            }

            _clients.Add(client);
            count++;
        }
    }

    private async Task ContendAsync(CoordinationClient client)
    {
        while (!_isStopping)
        {
            await using IDistributedLockHandle handle = await client.CreateLock("/shared").AcquireAsync(Cancellation);
            Assert.Equal(1, Interlocked.Increment(ref _holders));
            Assert.True(Interlocked.Exchange(ref _fencingToken, handle.FencingToken) < handle.FencingToken);
            await Task.Delay(30, Cancellation);
            Assert.False(handle.HandleLostToken.IsCancellationRequested);
            Interlocked.Decrement(ref _holders);
            Interlocked.Increment(ref _grants);
        }
    }
}
