using System.CommandLine;

namespace Coordination.Bench;

internal static class CommonOptions
{
    public static Option<int> Runs(int defaultValue) =>
        new("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => defaultValue };

    public static Option<double> Seconds(double defaultValue) =>
        new("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => defaultValue };

    public static Option<bool> Markdown() => new("--markdown") { Description = "Also replace the command's table in the manual or in bench/results." };

    /// <param name="markdown">The command's <see cref="Markdown"/> option, which a smoke test must not use.</param>
    public static Option<bool> Quick(Option<bool> markdown)
    {
        Option<bool> quick = new("--quick") { Description = "Run a short smoke test. The results are not meaningful." };
        quick.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<bool>() && result.GetValue(markdown))
                result.AddError("The results of --quick are not meaningful, so --markdown cannot write them into the manual. Remove one of the two.");
        });
        return quick;
    }

    public static Option<bool> Jit() => new("--jit") { Description = "Use the server as built instead of publishing it with Native AOT." };

    public static Option<string[]> Only() => new("--only")
    {
        Description = "Run only workloads whose names contain one of these words.",
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [],
    };
}
