using Coordination.Simulation;
using Coordination.Simulation.Scenarios;

namespace Coordination.Server.Tests.Simulator;

/// <summary>The operator's procedures in the simulator. The gate plays each in one start order, and this class in all of them.</summary>
public sealed class ProcedureTests
{
    public static TheoryData<string> Names => [.. ProcedureScenarios.All.Select(static scenario => scenario.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_procedure_gives_the_same_result_in_every_start_order(string name)
    {
        Scenario scenario = Array.Find(ProcedureScenarios.All, scenario => scenario.Name == name)!;
        for (ulong seed = 1; seed <= 2 * Operator.Orders; seed++)
        {
            RunResult result = scenario.Run(seed);
            Assert.True(result.Failure is null, $"Seed {seed}: {result.Failure}");
        }
    }
}
