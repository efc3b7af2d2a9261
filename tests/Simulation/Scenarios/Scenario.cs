namespace Coordination.Simulation.Scenarios;

/// <summary>A scripted sequence of faults. It works with any seed, and the seed decides everything that the script leaves open.</summary>
/// <param name="Name">A one-sentence description.</param>
/// <param name="Execute">The script. <see cref="FinalChecks"/> run after it.</param>
internal sealed record Scenario(string Name, Action<ScenarioContext> Execute)
{
    /// <summary>Adjusts the fault-free plan for this scenario.</summary>
    public Func<RunPlan, RunPlan> Adapt { get; init; } = static plan => plan;

    /// <summary>The coverage probes that at least one run must hit, to prove that the scenario produces the intended situation.</summary>
    public string[] CoverageProbes { get; init; } = [];

    public RunResult Run(ulong seed, TextWriter? everything = null) =>
        new SimulationRun(Adapt(RunPlan.Calm(seed)), this) { Everything = everything }.Run();

    /// <inheritdoc/>
    public override string ToString() => Name;
}
