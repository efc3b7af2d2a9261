using System.Diagnostics;
using Coordination.Client;
using Coordination.Proof.Tests.Processes;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>Tests clients of member processes that fall silent. The clients' other timeouts are longer than a test waits.</summary>
[Collection(nameof(Exclusive))]
public sealed class SilentMemberTests
{
    private static readonly TimeSpan SessionTimeout = 10 * Hang.Limit;

    private static readonly ProcessEnsembleOptions Options = new()
    {
        Steady = false,
        Configuration = new Dictionary<string, string> { ["maxSessionTimeout"] = $"{(int)SessionTimeout.TotalMilliseconds}" },
    };

    [Fact]
    [Trait("Category", "Safety")]
    public async Task Clients_of_all_members_keep_their_locks_and_take_new_ones_when_the_leader_is_paused()
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(Options, Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);

        await AssertFailoverAsync(ensemble, "paused leader", () => Task.Run(leader.Pause, Cancellation));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Clients_of_all_members_keep_their_locks_and_take_new_ones_when_packets_are_dropped(bool isLeader)
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(Options with { Network = network }, Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess silent = isLeader ? leader : ensemble.Members.First(member => member != leader);

        await AssertFailoverAsync(ensemble, isLeader ? "unreachable leader" : "unreachable follower", () => network.CutOffAsync(silent.Id));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Clients_of_all_members_keep_their_locks_and_take_new_ones_when_a_member_loses_only_its_peers(bool isLeader)
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);

        // The member would otherwise disconnect its clients after syncLimit ticks.
        Dictionary<string, string> settings = new(Options.Configuration) { ["syncLimit"] = "1000" };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(Options with { Network = network, Configuration = settings }, Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess cutOff = isLeader ? leader : ensemble.Members.First(member => member != leader);

        await AssertFailoverAsync(ensemble, isLeader ? "partitioned leader" : "partitioned follower", () => network.SeparateAsync(cutOff.Id));
    }

    [Fact]
    public async Task A_member_that_wakes_with_an_old_handshake_does_not_take_the_session_back()
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(cancellationToken: Cancellation);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess silent = ensemble.Members.First(member => member != leader);
        using RawClient current = await RawClient.ConnectWhenServingAsync(leader.Endpoint, 60_000, ensemble.ToString);
        silent.Pause();
        using (RawClient abandoned = await RawClient.DialAsync(silent.Endpoint))
            await abandoned.SendFrameAsync(new ConnectRequest(0, 0, 60_000, current.Session.SessionId, current.Session.Password, false));

        silent.Resume();

        // The member accepts connections in order, so this session commits after anything that the old handshake caused.
        using RawClient later = await RawClient.ConnectWhenServingAsync(silent.Endpoint, 60_000, ensemble.ToString);
        Assert.Equal(ErrorCode.NoNode, (await current.CallAsync(OpCode.Delete, new DeleteRequest("/missing", -1))).Header.Error);
    }

    private static async Task AssertFailoverAsync(ProcessEnsemble ensemble, string name, Func<Task> silence)
    {
        List<CoordinationClient> clients = [];
        try
        {
            List<IDistributedLockHandle> held = [];
            while (clients.Count < 9 || clients.DistinctBy(static client => client.Session.Server).Count() < 3)
            {
                clients.Add(await Clients.ConnectAsync(ensemble.ConnectionString, SessionTimeout, Cancellation));
                held.Add(await clients[^1].CreateLock($"/held/{clients.Count}").AcquireAsync(Cancellation));
            }

            await silence();
            var watch = Stopwatch.StartNew();
            await Task.WhenAll(clients.Select(static async client =>
            {
                await using IDistributedLockHandle handle = await client.CreateLock("/shared").AcquireAsync(Cancellation);
                Assert.NotNull(await client.ExistsAsync("/held", Cancellation));
            })).WaitAsync(Hang.Limit, Cancellation);
            TimeSpan failover = watch.Elapsed;

            // ConnectAsync times out if a client gives the silent member the whole time of a handshake.
            clients.AddRange(await Task.WhenAll(
                Enumerable.Range(0, 12).Select(_ => Clients.ConnectAsync(ensemble.ConnectionString, SessionTimeout, Cancellation))));
            TestReport.Line($"{name}: all clients had the lock after {failover.TotalSeconds:f2} s; 12 new ones connected in {(watch.Elapsed - failover).TotalSeconds:f2} s");
            Assert.DoesNotContain(held, static handle => handle.HandleLostToken.IsCancellationRequested);
        }
        finally
        {
            await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask()));
        }
    }
}
