using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation;

/// <summary>Prints what is needed to diagnose a failed run.</summary>
internal static class Report
{
    private const int ShownSteps = 200;

    /// <summary>Writes the last steps, the violated invariant and the command that reproduces the run.</summary>
    public static void Failure(RunResult result, TextWriter output)
    {
        SimulatedCluster world = result.World;
        string dump = Path.Combine(Path.GetTempPath(), $"simulation-{result.Seed}.txt");
        File.WriteAllText(dump, world.Trace.Dump());
        output.WriteLine($"The last {ShownSteps} steps (the last {StepTrace.Kept} are in {dump}):");
        output.WriteLine(world.Trace.Dump(ShownSteps));
        output.WriteLine(world.Describe());
        output.WriteLine($"VIOLATION {result.Failure!.Message}");
        output.WriteLine(result.Failure.InnerException ?? result.Failure as Exception);
        output.WriteLine($"seed {result.Seed}, step {world.Steps}, at {world.Now / 1000.0} ms; to reproduce: dotnet run --project tests/Simulation -- --seed {result.Seed}");
    }
}
