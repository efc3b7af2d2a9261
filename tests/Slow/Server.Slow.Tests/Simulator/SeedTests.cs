using Coordination.Simulation;
using Coordination.Testing;

namespace Coordination.Server.Tests.Simulator;

/// <summary>Runs the simulator with many seeds. <c>COORDINATION_SIMULATION_SEEDS</c> sets the number of seeds.</summary>
[Collection(nameof(Slow.Tests.Exclusive))]
[Trait("Category", "Gate")]
public sealed class SeedTests
{
    /// <summary>
    /// The number of runs, enough to reach every common situation listed in <c>CoverageProbes</c>. A time budget would make coverage depend
    /// on machine speed.
    /// </summary>
    private const int Seeds = 100;

    private static readonly Lazy<Tally> Sample = new(static () =>
        Tally.Run(1, (ulong)TestScale.Of("COORDINATION_SIMULATION_SEEDS", Seeds, Seeds, 20_000), limit: null));

    [Fact]
    public void Random_simulations_violate_no_invariant_and_reach_the_situations_they_are_meant_to_cover()
    {
        Tally tally = Sample.Value;
        TestReport.Line($"simulator: {tally}");
        TestReport.Line($"simulator: {tally.Recovery}");
        Assert.Empty(tally.Failures);
        Assert.True(tally.Commits > tally.Runs);
        Assert.Empty(tally.ProbesHitByFewerThan(tally.Runs >= 1000 ? 5 : 1));
        TestReport.Line($"simulator: never reached at random: {string.Join(' ', CoverageProbes.Rare.Except(tally.Probes.Hits.Keys))}");

        // Every probe that was hit must be listed in CoverageProbes. Otherwise no test would fail if the runs stopped reaching that probe.
        Assert.Empty(tally.Probes.Hits.Keys.Except(CoverageProbes.Common).Except(CoverageProbes.Seldom).Except(CoverageProbes.Rare));
    }

    /// <summary>Repeats every fiftieth run, and every failed run, in a second process.</summary>
    [Fact]
    public void The_same_seed_produces_the_same_simulation_in_another_process()
    {
        Assert.NotEmpty(Sample.Value.Kept);
        Assert.Empty(SecondProcess.FindDifferences(Sample.Value));
    }
}
