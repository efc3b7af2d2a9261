using Coordination.Simulation;
using Coordination.Simulation.Scenarios;

namespace Coordination.Server.Tests.Simulator;

/// <summary>
/// Simulates the operator's procedures in every order of member startup. The CI gate runs each procedure in only one order.
/// </summary>
public sealed class ProcedureTests
{
    public static TheoryData<string> Names => [.. ProcedureScenarios.All.Select(static scenario => scenario.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void An_operator_procedure_succeeds_in_every_order_of_member_startup(string name)
    {
        Scenario scenario = Array.Find(ProcedureScenarios.All, scenario => scenario.Name == name)!;
        for (ulong seed = 1; seed <= 2 * Operator.StartOrderCount; seed++)
        {
            RunResult result = scenario.Run(seed);
            Assert.True(result.Failure is null, $"Seed {seed}: {result.Failure}");
        }
    }
}
