using Coordination.Simulation;
using Coordination.Simulation.Scenarios;
using Coordination.Testing;

namespace Coordination.Server.Tests.Simulator;

/// <summary>Runs each scenario with several seeds. docs/internals/simulation.md describes the scenarios.</summary>
[Trait("Category", "Gate")]
public sealed class ScenarioTests
{
    // The number of extra seeds that a scenario may need to reach all its coverage probes (the situations that it is meant to cover).
    private const int More = 10;

    private static int Runs => TestScale.Of(1, 1, 25);

    private static int LinkStateCount => TestScale.Of(16, LinkStates.Count, LinkStates.Count);

    public static TheoryData<string> Names => [.. ScenarioCatalog.All.Select(static scenario => scenario.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Each_simulated_scenario_violates_no_invariant_and_reaches_the_situations_it_is_meant_to_cover(string name)
    {
        Scenario scenario = Array.Find(ScenarioCatalog.All, scenario => scenario.Name == name)!;
        HashSet<string> missing = [.. scenario.CoverageProbes];
        for (int run = 1; run <= Runs || (missing.Count > 0 && run <= Runs + More); run++)
        {
            RunResult result = scenario.Run((ulong)run);
            Assert.True(result.Failure is null, $"Seed {run}: {result.Failure}");
            missing.ExceptWith(result.Cluster.Probes.Hits.Keys);
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void Three_servers_make_progress_under_any_partition_that_leaves_two_of_them_connected()
    {
        int seeds = TestScale.Of(1, 1, 5);
        for (int i = 0; i < LinkStateCount; i++)
        {
            // Step by 61, so that a sample of any size is spread over all combinations of link states.
            Scenario state = LinkStates.Of(i * 61 % LinkStates.Count);
            for (int seed = 1; seed <= seeds; seed++)
            {
                RunResult result = state.Run((ulong)seed);
                Assert.True(result.Failure is null, $"{state}, seed {seed}: {result.Failure}");
            }
        }
    }
}
