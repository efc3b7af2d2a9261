using Coordination.Simulation;
using Coordination.Simulation.Scenarios;
using Coordination.Testing;

namespace Coordination.Server.Tests.Simulator;

/// <summary>What has gone wrong elsewhere, or could, played with some seeds each; docs/simulation.md tells what stands for what.</summary>
[Trait("Category", "Gate")]
public sealed class ScenarioTests
{
    // So many seeds more may be needed until all that a scenario is about has happened.
    private const int More = 10;

    private static int Runs => ProofScale.Of(1, 1, 25);

    private static int LinkStateCount => ProofScale.Of(16, LinkStates.Count, LinkStates.Count);

    public static TheoryData<string> Names => [.. Catalogue.All.Select(static scenario => scenario.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Nothing_is_violated_where_this_happens(string name)
    {
        Scenario scenario = Array.Find(Catalogue.All, scenario => scenario.Name == name)!;
        HashSet<string> missing = [.. scenario.Marks];
        for (int run = 1; run <= Runs || (missing.Count > 0 && run <= Runs + More); run++)
        {
            RunResult result = scenario.Run((ulong)run);
            Assert.True(result.Failure is null, $"Seed {run}: {result.Failure}");
            missing.ExceptWith(result.World.Probes.Hits.Keys);
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void Whatever_is_cut_between_three_servers_two_that_reach_each_other_go_on()
    {
        int seeds = ProofScale.Of(1, 1, 5);
        for (int i = 0; i < LinkStateCount; i++)
        {
            // Any number of them is spread over all.
            Scenario state = LinkStates.Of(i * 61 % LinkStates.Count);
            for (int seed = 1; seed <= seeds; seed++)
            {
                RunResult result = state.Run((ulong)seed);
                Assert.True(result.Failure is null, $"{state}, seed {seed}: {result.Failure}");
            }
        }
    }
}
