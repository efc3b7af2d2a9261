using System.Diagnostics;
using System.Text;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Tests nine clients that share a lock on three server processes, while one member's fsyncs are slow.</summary>
[Collection(nameof(Exclusive))]
public sealed class SlowMemberDiskTests : IAsyncDisposable
{
    private static readonly TimeSpan Forever = TimeSpan.FromMinutes(10);

    private readonly List<CoordinationClient> _clients = [];
    private int _holders;
    private long _fencingToken = -1;
    private long _grants;
    private volatile bool _isStopping;

    [Theory]
    [InlineData(false, 200, 1, 3, Traits = ["Category", "Safety"])]
    [InlineData(true, 4000, 1, 4, Traits = ["Category", "Safety"])]
    [InlineData(false, 400, 3, 6)]
    [InlineData(true, 400, 3, 6)]
    public async Task Slow_fsyncs_cause_a_warning_but_no_error_disconnect_or_election(bool isLeader, int milliseconds, int bursts, int seconds)
    {
        await using ProcessEnsemble ensemble = await StartAsync();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess slow = await ConnectAsync(ensemble, isLeader, TimeSpan.FromSeconds(20));
        string[] connections = await ListConnectionsAsync(slow);
        Task load = Task.WhenAll([.. _clients.Select(ContendAsync), .. _clients.Select(WriteAsync)]);
        for (int burst = 0; burst < bursts; burst++)
        {
            double healthy = await MeasureRateAsync(TimeSpan.FromSeconds(1));
            await using RunningProcess delay = await slow.DelayFsyncsAsync(TimeSpan.FromMilliseconds(milliseconds));
            double degraded = await MeasureRateAsync(TimeSpan.FromSeconds(seconds));
            TestReport.Line($"slow disk ({milliseconds} ms, {(isLeader ? "leader" : "follower")}): {healthy:f1} grants/s before, {degraded:f1} during");
            await Eventually.HoldsAsync(() => slow.HasLogged($"disk is slow: fsyncs in '{slow.LogDirectory}'"), ensemble.ToString);
            if (burst == 0 && !isLeader)
                Assert.Contains("zk_disk_slow\t1", await slow.SendCommandAsync("mntr", Cancellation), StringComparison.Ordinal);
        }

        _isStopping = true;
        await load.WaitAsync(Hang.Limit, Cancellation);
        Assert.Equal(connections, await ListConnectionsAsync(slow));
        Assert.Same(leader, await ensemble.ServesAsync(Cancellation));
        Assert.DoesNotContain(ensemble.Members, member => member != slow && member.HasLogged("disk is slow"));
        await DisposeAsync();
    }

    /// <summary>The sessions are shorter than the time for which a member without a leader normally keeps its clients.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_disk_that_hangs_for_good_costs_no_session_and_no_lock(bool isLeader)
    {
        await using ProcessEnsemble ensemble = await StartAsync();
        MemberProcess slow = await ConnectAsync(ensemble, isLeader, TimeSpan.FromSeconds(6));
        MemberProcess[] others = [.. ensemble.Members.Where(member => member != slow)];
        IDistributedLockHandle kept = await _clients[0].CreateLock("/kept").AcquireAsync(Cancellation);
        Task contenders = Task.WhenAll(_clients.Select(ContendAsync));

        await using RunningProcess delay = await slow.DelayFsyncsAsync(Forever);
        await Eventually.HoldsAsync(async () => (await Task.WhenAll(others.Select(CountSessionsAsync))).Sum() == _clients.Count, ensemble.ToString);
        await ensemble.ServesAsync(others, Cancellation);
        _isStopping = true;
        await contenders.WaitAsync(Hang.Limit, Cancellation);

        Assert.False(kept.HandleLostToken.IsCancellationRequested);
        Assert.Null(await _clients[^1].CreateLock("/kept").TryAcquireAsync(Cancellation));
        await DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_latest_release_starts_on_a_directory_that_lacks_writes_which_its_member_answered(bool isLeader)
    {
        await using ProcessEnsemble ensemble = await StartAsync(snapCount: 10);
        MemberProcess slow = await ConnectAsync(ensemble, isLeader, TimeSpan.FromSeconds(20));
        string[] paths = [.. Enumerable.Range(0, 200).Select(static number => $"/answered-{number}")];
        await using (await slow.DelayFsyncsAsync(TimeSpan.FromMilliseconds(20)))
            await CreateAsync(paths[..150]);

        Task killed;
        await using (await slow.DelayFsyncsAsync(Forever))
        {
            await CreateAsync(paths[150..]);
            await DisposeAsync();
            killed = Task.WhenAll(ensemble.Members.OrderBy(member => member != slow).Select(static member => member.KillAsync()));
        }

        await killed;
        foreach (string log in Directory.GetFiles(slow.LogDirectory, "log.*", SearchOption.AllDirectories))
            Assert.DoesNotContain(paths[^1], await File.ReadAllTextAsync(log, Encoding.Latin1, Cancellation), StringComparison.Ordinal);

        // The quorum needs this member's vote, which it would lose if the release took its files for damaged.
        MemberProcess[] quorum = [slow, ensemble.Members.First(member => member != slow)];
        foreach (MemberProcess member in quorum)
        {
            member.Kind = MemberKind.LatestRelease;
            member.Start();
        }

        await ensemble.ServesAsync(quorum, Cancellation);
        await using CoordinationClient reader = TestClient.Create(slow.ConnectionString);
        foreach (string path in paths)
            Assert.NotNull(await reader.ExistsAsync(path, Cancellation));

        async Task CreateAsync(string[] some)
        {
            foreach (string path in some)
                await _clients[0].CreateAsync(path, cancellationToken: Cancellation);
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));

    private static Task<ProcessEnsemble> StartAsync(int snapCount = 100_000)
    {
        Peers.Require(Peer.Strace);
        Dictionary<string, string> configuration = new(StringComparer.Ordinal) { ["syncLimit"] = "5", ["snapCount"] = $"{snapCount}" };
        return ProcessEnsemble.StartAsync(new ProcessEnsembleOptions { Steady = false, TickTime = 2000, Configuration = configuration }, Cancellation);
    }

    private static async Task<int> CountSessionsAsync(MemberProcess member) => (await ListConnectionsAsync(member)).Length;

    /// <summary>Returns the client address and port of each connection that has a session.</summary>
    private static async Task<string[]> ListConnectionsAsync(MemberProcess member) =>
    [
        .. (await member.SendCommandAsync("cons", Cancellation)).Split('\n')
            .Where(static line => line.Contains("sid=0x", StringComparison.Ordinal))
            .Select(static line => line.Split('[')[0]).Order(StringComparer.Ordinal),
    ];

    /// <summary>Connects three clients to each member, and returns the member of the first three.</summary>
    private async Task<MemberProcess> ConnectAsync(ProcessEnsemble ensemble, bool isLeader, TimeSpan sessionTimeout)
    {
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess first = ensemble.Members.First(member => (member == leader) == isLeader);
        foreach (MemberProcess member in ensemble.Members.OrderBy(member => member != first))
            await ConnectThreeAsync(ensemble, member, sessionTimeout);
        return first;
    }

    /// <summary>Creates clients that know all members, and keeps three that happen to connect to the given one.</summary>
    private async Task ConnectThreeAsync(ProcessEnsemble ensemble, MemberProcess member, TimeSpan sessionTimeout)
    {
        for (int count = 0; count < 3;)
        {
            CoordinationClient client = TestClient.Create(ensemble.ConnectionString, options => options.SessionTimeout = sessionTimeout, TimeProvider.System);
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

    private async Task<double> MeasureRateAsync(TimeSpan duration)
    {
        (long since, long before) = (Stopwatch.GetTimestamp(), Interlocked.Read(ref _grants));
        await Task.Delay(duration, Cancellation);
        return (Interlocked.Read(ref _grants) - before) / Stopwatch.GetElapsedTime(since).TotalSeconds;
    }

    /// <summary>Makes plain writes, which fail with an unknown outcome if the connection closes.</summary>
    private async Task WriteAsync(CoordinationClient client)
    {
        while (!_isStopping)
        {
            await client.CreateAsync($"/write-{Guid.NewGuid():N}", cancellationToken: Cancellation);
            await Task.Delay(50, Cancellation);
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
