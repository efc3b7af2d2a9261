using Coordination.Simulation.Scenarios;
using Coordination.Testing;

namespace Coordination.Server.Tests.Simulator;

public sealed class ChangeSweepTests
{
    public static TheoryData<string> Names => [.. ChangeSweep.All.Select(static sweep => sweep.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void The_ensemble_survives_the_loss_of_its_leader_at_every_step_of_a_membership_change(string name)
    {
        ChangeSweep sweep = Array.Find(ChangeSweep.All, sweep => sweep.Name == name)!;
        foreach (Complication complication in Enum.GetValues<Complication>())
        {
            for (int seed = 1; seed <= TestScale.Of(2, 4, 20); seed++)
            {
                string? failure = sweep.Run(complication, (ulong)seed);
                Assert.True(failure is null, failure);
            }
        }
    }
}
