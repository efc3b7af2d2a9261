using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Bars;

/// <summary>`bars`: measures a standalone server. The exit code is 1 if a performance target is missed.</summary>
internal static class BarsCommand
{
    private const int NotMet = 1;

    public static Command Create(string[] typed)
    {
        var runs = new Option<int>("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => 5 };
        var seconds = new Option<double>("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => 0.8 };
        var few = new Option<bool>("--few") { Description = "Run a short smoke test. The results are not meaningful." };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var only = new Option<string[]>("--only")
        {
            Description = "Run only workloads whose names contain one of these words. Skips the startup, snapshot and memory workloads.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [],
        };
        few.Aliases.Add("--quick");
        var command = new Command("bars", "Compare a standalone server with Apache ZooKeeper. Exits with 1 if a target is missed.")
        {
            runs, seconds, few, markdown, only,
        };
        command.SetAction(arguments =>
        {
            bool isFew = arguments.GetValue(few);
            var settings = new BarSettings(
                isFew ? 1 : arguments.GetValue(runs),
                TimeSpan.FromSeconds(isFew ? 0.3 : arguments.GetValue(seconds)),
                TimeSpan.FromSeconds(isFew ? 0.2 : 0.7),
                arguments.GetValue(only)!,
                WithMemory: !isFew);
            return Run(settings, arguments.GetValue(markdown), string.Join(' ', typed));
        });
        return command;
    }

    private static int Run(BarSettings settings, bool writesPage, string typed)
    {
        if (settings.WithMemory)
            KnownServers.UsePublished();
        List<BarRow> rows = [.. new BarRun(settings).Measure()];
        if (settings.WithMemory && settings.Only.Count == 0)
            rows.AddRange(BarCatalogue.OnOwnServers.SelectMany(measure => measure(settings)));
        Table table = BarTable.Of(rows);
        table.Show();
        int missed = rows.Count(row => !row.IsMet);
        Console.WriteLine(BarTable.Outcome(missed, rows.Count));
        if (writesPage)
            BenchmarkPage.Replace(KnownServers.RepositoryRoot(), "bars", Explain(table, settings, typed));
        return missed == 0 ? 0 : NotMet;
    }

    private static string Explain(Table table, BarSettings settings, string typed) => BenchmarkPage.Section(
        typed, $"Server build: {KnownServers.Build}. Medians of {settings.Runs} runs of {settings.Duration.TotalSeconds:0.##} s.", table);
}
