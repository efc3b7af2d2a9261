using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>`ensemble`: compares two ensembles of three servers. The exit code is 1 if a target is missed.</summary>
internal static class EnsembleCommand
{
    private const int NotMet = 1;
    private const int MostAttempts = 3;

    public static Command Create(string[] typed)
    {
        var runs = new Option<int>("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => 5 };
        var seconds = new Option<double>("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => 1 };
        var kills = new Option<int>("--kills") { Description = "Number of times to kill the leader.", DefaultValueFactory = _ => 30 };
        var stops = new Option<int>("--stops") { Description = "Number of SIGSTOPs of the leader.", DefaultValueFactory = _ => 3 };
        var restarts = new Option<int>("--restarts") { Description = "Number of rolling restarts.", DefaultValueFactory = _ => 10 };
        var quick = new Option<bool>("--quick") { Description = "Run a short smoke test. The results are not meaningful." };
        var onlyOurs = new Option<bool>("--only-ours") { Description = "Skip Apache ZooKeeper." };
        var quorumTls = new Option<bool>("--quorum-tls") { Description = "Measure write throughput with TLS between members instead." };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var only = new Option<string[]>("--only")
        {
            Description = "Run only workloads whose names contain one of these words.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [],
        };
        var command = new Command("ensemble", "Compare a three-server ensemble with Apache ZooKeeper. Exits with 1 if a target is missed.")
        {
            runs, seconds, kills, stops, restarts, quick, onlyOurs, quorumTls, markdown, only,
        };
        command.SetAction(arguments =>
        {
            bool isQuick = arguments.GetValue(quick);
            var settings = new EnsembleSettings
            {
                Runs = isQuick ? 1 : arguments.GetValue(runs),
                Duration = TimeSpan.FromSeconds(isQuick ? 0.3 : arguments.GetValue(seconds)),
                WarmUp = TimeSpan.FromSeconds(isQuick ? 0.3 : 1.5),
                Kills = isQuick ? 1 : arguments.GetValue(kills),
                Stops = isQuick ? 0 : arguments.GetValue(stops),
                Restarts = isQuick ? 1 : arguments.GetValue(restarts),
                Znodes = isQuick ? 5_000 : 100_000,
                OnlyOurs = arguments.GetValue(onlyOurs),
                Only = arguments.GetValue(only)!,
            };
            if (!isQuick)
                KnownServers.UsePublished();
            bool areMet = arguments.GetValue(quorumTls)
                ? QuorumTlsRun.Run(settings, arguments.GetValue(markdown), string.Join(' ', typed))
                : Run(settings, arguments.GetValue(markdown), string.Join(' ', typed));
            return areMet || isQuick ? 0 : NotMet;
        });
        return command;
    }

    private static bool Run(EnsembleSettings settings, bool writesPage, string typed)
    {
        (EnsembleRun run, IReadOnlyList<BarRow> measured) = Measure(settings);
        IReadOnlyList<BarRow> rows = [.. measured.Where(static row => !double.IsNaN(row.Ours))];
        Table table = BarTable.Of(rows, "Ensemble of three (medians)", "Lower bound");
        table.Show();
        int missed = rows.Count(static row => !row.IsMet);
        Console.WriteLine(BarTable.Outcome(missed, rows.Count));
        if (writesPage)
            BenchmarkPage.Replace(KnownServers.RepositoryRoot(), "ensemble", Explain(table, run, settings, typed));
        return missed == 0;
    }

    private static (EnsembleRun Run, IReadOnlyList<BarRow> Rows) Measure(EnsembleSettings settings)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                var run = new EnsembleRun(settings);
                return (run, run.Measure());
            }
            catch (RivalStalledException stalled) when (attempt < MostAttempts)
            {
                Console.WriteLine($"{stalled.Message} Restarting the benchmark.");
            }
        }
    }

    private static string Explain(Table table, EnsembleRun run, EnsembleSettings settings, string typed) => BenchmarkPage.Section(
        typed,
        $"""
        Server build: {KnownServers.Build}. Medians of {settings.Runs} runs of {settings.Duration.TotalSeconds:0.##} s.
        The lower bound is one `fdatasync` ({run.Floor.Sync:0} µs) plus two loopback round trips ({run.Floor.RoundTrip:0} µs each).
        """,
        table);
}
