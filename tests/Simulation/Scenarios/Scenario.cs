namespace Coordination.Simulation.Scenarios;

/// <summary>A scripted sequence of faults. It runs with any seed, which determines everything that the script does not.</summary>
/// <param name="Name">A one-sentence description.</param>
/// <param name="Execute">The script. The usual final checks follow it: healing, progress and comparison.</param>
internal sealed record Scenario(string Name, Action<ScenarioContext> Execute)
{
    /// <summary>Adjusts the fault-free plan for this scenario.</summary>
    public Func<RunPlan, RunPlan> Adapt { get; init; } = static plan => plan;

    /// <summary>The coverage probes that some run must hit to show that the scenario reached its state.</summary>
    public string[] CoverageProbes { get; init; } = [];

    public RunResult Run(ulong seed, TextWriter? everything = null) =>
        new SimulationRun(Adapt(RunPlan.Calm(seed)), this) { Everything = everything }.Run();

    /// <inheritdoc/>
    public override string ToString() => Name;
}
