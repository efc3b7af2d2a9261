using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation;

internal static class Report
{
    private const int ShownSteps = 200;

    /// <summary>Writes the last steps, the violated invariant and the command that reproduces the run.</summary>
    public static void Failure(RunResult result, TextWriter output)
    {
        SimulatedCluster cluster = result.Cluster;
        string dump = Path.Combine(Path.GetTempPath(), $"simulation-{result.Seed}.txt");
        File.WriteAllText(dump, cluster.Trace.Dump());
        output.WriteLine($"The last {ShownSteps} steps (the last {StepTrace.Kept} are in {dump}):");
        output.WriteLine(cluster.Trace.Dump(ShownSteps));
        output.WriteLine(cluster.Describe());
        output.WriteLine($"VIOLATION {result.Failure!.Message}");
        output.WriteLine(result.Failure.InnerException ?? result.Failure as Exception);
        output.WriteLine($"seed {result.Seed}, step {cluster.Steps}, at {cluster.Now / 1000.0} ms; to reproduce: dotnet run --project tests/Simulation -- --seed {result.Seed}");
    }
}
