using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>
/// Tests that a connected quorum resumes service after a fault. The tick time is one minute, longer than the tests wait, so recovery cannot
/// rely on <c>initLimit</c> or <c>syncLimit</c>. Outage durations are reported, not asserted.
/// </summary>
public sealed class FailoverTests
{
    [Fact]
    public async Task A_leader_that_becomes_unreachable_is_replaced()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await StartAsync(3, network);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess follower = ensemble.Members.First(member => member != leader);
        await ensemble.WriteAsync(follower);

        await MeasureAsync("the leader's machine vanishes", ensemble, follower, () => network.CutOffAsync(leader.Id));
        await follower.LogsAsync($"Lost the leader (server {leader.Id}): no heartbeat for 1500 ms");
        await leader.LogsAsync("This leader has lost its quorum");
        await leader.LogsAsync("Cannot reach a quorum");
    }

    [Fact]
    public async Task An_election_winner_with_a_blocked_quorum_port_is_replaced()
    {
        // This listener never reads, which simulates a firewall that drops packets.
        using TcpListener blackHole = new(IPAddress.Loopback, 0);
        blackHole.Start();
        await using ProcessEnsemble ensemble = await StartAsync(3);
        MemberProcess blocked = ensemble.Members[2];
        MemberProcess leader = await ensemble.RedirectAsync(new() { [blocked] = ((IPEndPoint)blackHole.LocalEndpoint).Port });
        MemberProcess other = ensemble.Members.Single(member => member != leader && member != blocked);

        // The histories are equal, so the highest id wins the next election.
        await MeasureAsync("the winner's quorum port is blocked", ensemble, other, leader.KillAsync);
        await blocked.LogsAsync("Check that the other members can reach this server's quorum port");
        Assert.Same(other, await ensemble.ServesAsync(Cancellation));
    }

    [Fact]
    public async Task An_election_winner_whose_disk_hangs_is_replaced()
    {
        Peers.Require(Peer.Strace);
        await using ProcessEnsemble ensemble = await StartAsync(5);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess winner = ensemble.Members.Last(member => member != leader);
        await using RunningProcess hang = await winner.DelayFsyncsAsync(TimeSpan.FromMinutes(5));

        await MeasureAsync("the winner's disk hangs", ensemble, ensemble.Members.First(member => member != leader), leader.KillAsync);
        await winner.LogsAsync("Check this server's disk");
    }

    [Fact]
    public async Task In_a_five_member_ensemble_the_only_member_that_can_reach_all_others_becomes_the_leader()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(5);
        await using ProcessEnsemble ensemble = await StartAsync(5, network);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess hub = ensemble.Members.First(member => member != leader);
        long[] others = [.. ensemble.Members.Where(member => member != hub).Select(static member => member.Id)];

        await MeasureAsync("one of five members reaches all others", ensemble, hub, () => network.DivideAsync(others));
        Assert.Same(hub, await ensemble.ServesAsync(Cancellation));
    }

    [Fact]
    public async Task A_member_without_a_quorum_closes_new_connections()
    {
        await using ProcessEnsemble ensemble = await StartAsync(3);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess alone = ensemble.Members.First(member => member != leader);
        await Task.WhenAll(ensemble.Members.Where(member => member != alone).Select(static member => member.KillAsync()));

        long start = Stopwatch.GetTimestamp();
        await Assert.ThrowsAsync<IOException>(() => RawClient.ConnectAsync(alone.Endpoint));
        TestReport.Line($"liveness: a member without a quorum closed a connection after {Stopwatch.GetElapsedTime(start).TotalSeconds:F2} s");
    }

    private static async Task MeasureAsync(string fault, ProcessEnsemble ensemble, MemberProcess writer, Func<Task> inject)
    {
        long start = Stopwatch.GetTimestamp();
        await inject();
        await ensemble.WriteAsync(writer);
        TestReport.Line($"liveness: {fault}: no writes for {Stopwatch.GetElapsedTime(start).TotalSeconds:F2} s");
    }

    private static Task<ProcessEnsemble> StartAsync(int size, DividedNetwork? network = null) => ProcessEnsemble.StartAsync(
        new ProcessEnsembleOptions { Kinds = [.. Enumerable.Repeat(MemberKind.Current, size)], Steady = false, TickTime = 60_000, Network = network },
        Cancellation);
}
