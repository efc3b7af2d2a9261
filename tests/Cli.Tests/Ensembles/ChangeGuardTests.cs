using Coordination.Cli.Ensembles;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Tests.Ensembles;

/// <summary>Tests the safety check of membership changes when only one server is reachable, as with <c>kubectl port-forward</c>.</summary>
public sealed class ChangeGuardTests
{
    private static readonly EnsembleServer Follower = new() { Address = "localhost:2181", Id = 1, Role = ServerRole.Follower };

    [Theory]
    [InlineData(3, 4)]
    [InlineData(4, 5)]
    [InlineData(5, 4)]
    [InlineData(4, 3)]
    public async Task A_membership_change_is_allowed_with_a_warning_if_the_tool_can_reach_only_a_follower(int before, int after) =>
        Assert.Contains("did not check", await CheckAsync(before, after, Follower), StringComparison.Ordinal);

    [Fact]
    public async Task Shrinking_to_two_voters_is_rejected_even_if_the_tool_can_reach_only_a_follower()
    {
        CliException rejection = await Assert.ThrowsAsync<CliException>(static () => CheckAsync(3, 2, Follower));

        Assert.Contains("next failure", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Adding_a_voter_through_the_leader_is_rejected_unless_the_new_voter_is_in_sync()
    {
        EnsembleServer leader =
            Follower with { Role = ServerRole.Leader, Diagnostics = new Dictionary<string, string> { ["in_sync"] = "1,2,3,4" } };

        Assert.Null(await CheckAsync(3, 4, leader));
        CliException rejection = await Assert.ThrowsAsync<CliException>(() => CheckAsync(4, 5, leader));
        Assert.Contains("Server 5", rejection.Message, StringComparison.Ordinal);
    }

    private static Task<string?> CheckAsync(int before, int after, EnsembleServer reached) => ChangeGuard.CheckAsync(
        Voters(before), Voters(after),
        new EnsembleStatus { Servers = [reached, new EnsembleServer { Address = "zk2:2181", Id = 2, Role = ServerRole.Unreachable }] },
        TestContext.Current.CancellationToken);

    /// <summary>
    /// Creates a configuration whose voters have wildcard addresses. The tool never connects to such an address, so it treats their
    /// election ports as unreachable without using the network.
    /// </summary>
    private static QuorumConfiguration Voters(int count) =>
        new(Enumerable.Range(1, count).Select(static id => QuorumMember.Parse(id, $"0.0.0.0:288{id}:388{id}")), version: 1);
}
