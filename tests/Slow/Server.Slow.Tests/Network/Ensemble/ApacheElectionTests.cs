using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Ensemble;

public sealed class ApacheElectionTests
{
    [Fact]
    public async Task A_Coordination_voter_elects_an_Apache_leader_before_and_after_one_Apache_server_is_killed()
    {
        await using var coordination = new ElectingServer(1);
        await coordination.ListenAsync();
        QuorumConfiguration configuration = ConfigurationOf(coordination.Port);
        await using MemberProcess second = Start(2, configuration);
        await using MemberProcess third = Start(3, configuration);
        // The servers start at different times, so an early election may choose a server that never leads. Repeat until the winner leads.
        ElectionOutcome outcome;
        do
            outcome = await ElectAsync(coordination, configuration);
        while (!await ReachesModeAsync(outcome.Vote.Leader == 3 ? third : second, "leader", TimeSpan.FromSeconds(5)));
        Assert.Equal(PeerState.Following, outcome.State);
        Assert.True(await ReachesModeAsync(outcome.Vote.Leader == 3 ? second : third, "follower", Hang.Limit), $"{second}\n{third}");

        // The remaining Apache server and the Coordination server are a majority. Apache wins, because the Coordination server's history is
        // empty.
        await third.KillAsync();
        do
            outcome = await ElectAsync(coordination, configuration);
        while (outcome.Vote.Leader == 3);
        Assert.Equal((PeerState.Following, 2L), (outcome.State, outcome.Vote.Leader));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(9)]
    public async Task A_server_outside_the_ensemble_finds_the_Apache_leader_whichever_side_opens_the_election_connection(long id)
    {
        QuorumConfiguration configuration = ConfigurationOf(null);
        await using MemberProcess second = Start(2, configuration);
        await using MemberProcess third = Start(3, configuration);
        Assert.True(await ReachesModeAsync(third, "leader", Hang.Limit), $"{third}");
        Assert.True(await ReachesModeAsync(second, "follower", Hang.Limit), $"{second}");

        await using var coordination = new ElectingServer(id);
        await coordination.ListenAsync();
        coordination.Begin(configuration);
        ElectionOutcome outcome = await coordination.Outcome.WaitAsync(Hang.Limit);
        Assert.Equal((PeerState.Following, 3L, 1L), (outcome.State, outcome.Vote.Leader, outcome.Vote.PeerEpoch));
    }

    private static Task<ElectionOutcome> ElectAsync(ElectingServer coordination, QuorumConfiguration configuration)
    {
        coordination.Begin(configuration);
        return coordination.Outcome.WaitAsync(Hang.Limit);
    }

    private static QuorumConfiguration ConfigurationOf(int? coordinationPort)
    {
        string coordination = coordinationPort is { } port ? $"server.1=127.0.0.1:{LoopbackPort.Free()}:{port}\n" : "";
        string apache = string.Concat(new[] { 2, 3 }.Select(static id => $"server.{id}=127.0.0.1:{LoopbackPort.Free()}:{LoopbackPort.Free()}\n"));
        return QuorumConfiguration.Parse($"{coordination}{apache}version=0");
    }

    private static MemberProcess Start(long id, QuorumConfiguration configuration) => MemberProcess.StartApache(
        id, LoopbackPort.Free(), [.. configuration.Members.Select(static member => $"server.{member.Id}={member}")], new() { Steady = false });

    private static async Task<bool> ReachesModeAsync(MemberProcess member, string mode, TimeSpan timeout)
    {
        try
        {
            await Eventually.HoldsAsync(async () => await member.ModeAsync() == mode, timeout, member.ToString);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }
}
