using Coordination.Simulation;
using Coordination.Testing;

namespace Coordination.Server.Tests.Simulator;

/// <summary>A few seeded runs of the simulator. The slow suite runs many more.</summary>
public sealed class SampleTests
{
    [Fact]
    public void Seeded_simulator_runs_violate_no_invariant()
    {
        const int seeds = 4;
        Tally tally = Tally.Run(1, seeds, limit: null);
        Assert.Empty(tally.Failures);
        Assert.Equal(seeds, tally.Runs);
        Assert.True(tally.Commits > tally.Runs);
    }

    /// <summary>A seed reproduces its original run only as long as the simulator draws random numbers in the same order.</summary>
    [Theory]
    [InlineData(172ul)] // A damaged record in the leader's log hid the last entry of an epoch from a follower.
    [InlineData(9303ul)] // After the network faults ended, a packet was still delayed beyond syncLimit.
    [InlineData(15143ul)] // Only voters of a proposed configuration could lead, and an old voter did not know them.
    [InlineData(17020ul)] // A former member with a manually written member list completed a reconfiguration without the current members.
    [InlineData(904030826ul)] // An isolated member became the only voter, and never a candidate.
    [InlineData(904031110ul)] // A snapshot hid the upgrade and the expiry of a local session.
    public void Simulator_seeds_that_once_failed_now_pass(ulong seed) => Assert.Null(new SimulationRun(seed).Run().Failure);

    [Fact]
    public void Search_ends_when_it_has_reached_its_coverage()
    {
        CoverageThreshold threshold = CoverageThreshold.Parse("commits=1");
        int seeds = Environment.ProcessorCount + 4;

        Tally tally = Tally.Run(1, (ulong)seeds, limit: null, until: threshold);

        Assert.True(threshold.IsMetBy(tally));
        Assert.InRange(tally.Runs, 1, seeds - 1);
    }

    [Fact]
    public void Coverage_thresholds_are_parsed_and_enforced()
    {
        Tally tally = Tally.Run(1, 1, limit: null);
        Assert.True(CoverageThreshold.Parse("").IsMetBy(tally));
        Assert.True(CoverageThreshold.Parse("commits=1,leaders=1").IsMetBy(tally));
        Assert.False(CoverageThreshold.Parse("commits=1,hours=1").IsMetBy(tally));
        Assert.False(CoverageThreshold.Parse("marks=2").IsMetBy(tally));
        Assert.Throws<FormatException>(static () => CoverageThreshold.Parse("hour=1"));
    }
}
