using System.CommandLine;

namespace Coordination.Bench;

internal static class CommonOptions
{
    public static Option<int> Runs(int defaultValue) =>
        new("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => defaultValue };

    public static Option<double> Seconds(double defaultValue) =>
        new("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => defaultValue };

    public static Option<bool> Markdown() => new("--markdown") { Description = "Also replace the command's table in the manual." };

    public static Option<bool> Quick() => new("--quick") { Description = "Run a short smoke test. The results are not meaningful." };

    public static Option<bool> Jit() => new("--jit") { Description = "Use the server as built instead of publishing it with Native AOT." };

    public static Option<string[]> Only() => new("--only")
    {
        Description = "Run only workloads whose names contain one of these words.",
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [],
    };
}
