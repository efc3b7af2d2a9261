using System.CommandLine;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>`ensemble`: compares two ensembles of three servers.</summary>
internal static class EnsembleCommand
{
    private const int MaxAttempts = 3;

    public static Command Create()
    {
        Option<int> runs = CommonOptions.Runs(5);
        Option<double> seconds = CommonOptions.Seconds(1);
        var kills = new Option<int>("--kills") { Description = "Number of times to kill the leader.", DefaultValueFactory = _ => 30 };
        var stops = new Option<int>("--stops") { Description = "Number of SIGSTOPs of the leader.", DefaultValueFactory = _ => 3 };
        var restarts = new Option<int>("--restarts") { Description = "Number of rolling restarts.", DefaultValueFactory = _ => 10 };
        var skipApache = new Option<bool>("--only-ours") { Description = "Skip Apache ZooKeeper." };
        Option<bool> markdown = CommonOptions.Markdown();
        Option<bool> quick = CommonOptions.Quick(markdown);
        Option<string[]> only = CommonOptions.Only();
        var command = new Command("ensemble", "Compare a three-server ensemble with Apache ZooKeeper.")
        {
            runs, seconds, kills, stops, restarts, quick, skipApache, markdown, only,
        };
        command.SetAction(arguments =>
        {
            bool isQuick = arguments.GetValue(quick);
            var settings = new EnsembleSettings
            {
                Runs = isQuick ? 1 : arguments.GetValue(runs),
                Duration = TimeSpan.FromSeconds(isQuick ? 0.3 : arguments.GetValue(seconds)),
                WarmUp = TimeSpan.FromSeconds(isQuick ? 0.3 : 1.5),
                ApacheWarmUp = isQuick ? null : TimeSpan.FromSeconds(15),
                Kills = isQuick ? 1 : arguments.GetValue(kills),
                Stops = isQuick ? 0 : arguments.GetValue(stops),
                Restarts = isQuick ? 1 : arguments.GetValue(restarts),
                Znodes = isQuick ? 5_000 : 100_000,
                SkipApache = arguments.GetValue(skipApache),
                Only = arguments.GetValue(only)!,
            };
            if (!isQuick)
                KnownServers.UsePublished();
            Run(settings, arguments.GetValue(markdown));
        });
        return command;
    }

    private static void Run(EnsembleSettings settings, bool writesPage)
    {
        (EnsembleRun run, IReadOnlyList<ResultRow> measured) = Measure(settings);
        IReadOnlyList<ResultRow> rows = [.. measured.Where(static row => !double.IsNaN(row.Coordination))];
        Table table = ResultTable.Of(rows, "Ensemble of three (medians)", "Lower bound");
        table.Show();
        int missed = rows.Count(static row => !row.IsMet);
        Console.WriteLine(ResultTable.Outcome(missed, rows.Count));
        if (writesPage)
        {
            BenchmarkPage.Replace(
                "ensemble",
                $"""
                Medians of {settings.Runs} runs of {settings.Duration.TotalSeconds:0.##} s. {WarmUp.ApacheNote}
                The lower bound is one `fdatasync` ({run.Floor.Sync:0} µs) plus two loopback round trips ({run.Floor.RoundTrip:0} µs each).
                With three plain writers on the shared disk, a small fsync takes {run.SharedDisk.Sync:0} µs,
                and each writer stores {run.SharedDisk.LargeWrites:#,0} values of 256 KiB per second.
                """,
                table);
        }
    }

    private static (EnsembleRun Run, IReadOnlyList<ResultRow> Rows) Measure(EnsembleSettings settings)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                var run = new EnsembleRun(settings);
                return (run, run.Measure());
            }
            catch (ApacheStalledException stalled) when (attempt < MaxAttempts)
            {
                Console.WriteLine($"{stalled.Message} Restarting the benchmark.");
            }
        }
    }
}
