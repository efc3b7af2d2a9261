using System.CommandLine;
using System.Globalization;
using Coordination.Bench.Footprint;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>
/// <c>catchup</c>: measures write latency while a follower catches up on a million transactions or znodes. The exit code is 1 if a target
/// is missed. It also runs <see cref="CatchUpUnderLoad"/>.
/// </summary>
internal static class CatchUpCommand
{
    private const int NotMet = 1;

    /// <summary>The maximum factor by which a catch-up may increase the p99 write latency. Snapshots have the same target.</summary>
    private const double Bar = 3;

    // The leader sends log entries instead of a snapshot if they are smaller than this share of it. Both servers default to a third.
    private const string Setting = "snapshotSizeFactor=1";

    private static readonly (LagKind Kind, string Name)[] Works =
    [
        (LagKind.Entries, "log entries"),
        (LagKind.Everything, "snapshot"),
    ];

    public static Command Create(string[] typed)
    {
        var runs = new Option<int>("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => 3 };
        var znodes = new Option<int>("--znodes")
        {
            Description = "Number of 100-byte znodes in the tree.",
            DefaultValueFactory = _ => 1_000_000,
        };
        var transactions = new Option<int>("--transactions")
        {
            Description = "Writes while the follower is down.",
            DefaultValueFactory = _ => 1_000_000,
        };
        var seconds = new Option<double>("--seconds")
        {
            Description = "Seconds of baseline load, without a catch-up.",
            DefaultValueFactory = _ => 5,
        };
        var onlyOurs = new Option<bool>("--only-ours") { Description = "Skip Apache ZooKeeper." };
        var onlyUnderLoad = new Option<bool>("--only-under-load") { Description = "Measure only restarts with different value sizes." };
        var jit = new Option<bool>("--jit") { Description = "Measure the server as built, without publishing it with Native AOT." };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var command = new Command("catchup", "Measure how fast a lagging follower catches up, and the effect on write latency.")
        {
            runs, znodes, transactions, seconds, onlyOurs, onlyUnderLoad, jit, markdown,
        };
        command.SetAction(arguments =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            bool withApache = KnownServers.ApacheIsInstalled && !arguments.GetValue(onlyOurs);
            string? commandLine = arguments.GetValue(markdown) ? string.Join(' ', typed) : null;
            int slower = CatchUpUnderLoad.Run(arguments.GetValue(runs), withApache, commandLine);
            if (arguments.GetValue(onlyUnderLoad))
                return slower == 0 ? 0 : NotMet;

            (int tree, int missed) = (arguments.GetValue(znodes), arguments.GetValue(transactions));
            var table = new Table(
                "Follower catch-up", "Transfer", "Server", "Time to serve (s)", "Baseline write p99 (µs)", "Write p99 during catch-up (µs)",
                "Slowdown", Table.TargetColumn, Table.MetColumn, "Slowest write (ms)");
            List<Func<string[], EnsembleProcesses>> launches = [KnownServers.OurEnsemble];
            if (withApache)
                launches.Add(KnownServers.ApacheEnsemble);
            int above = 0;
            foreach (Func<string[], EnsembleProcesses> launch in launches)
            {
                using EnsembleProcesses ensemble = launch([Setting]).AwaitAll();
                above += Measure(ensemble, table, tree, missed, arguments.GetValue(runs), TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            }

            table.Show();
            Console.WriteLine(BarTable.Outcome(above, Works.Length));
            if (commandLine is not null)
            {
                string text = Explain(table, tree, missed, arguments.GetValue(runs), commandLine);
                BenchmarkPage.Replace(KnownServers.RepositoryRoot(), "catchup", text);
            }

            return above + slower == 0 ? 0 : NotMet;
        });
        return command;
    }

    /// <returns>The number of missed targets. Apache's ensemble has no targets.</returns>
    private static int Measure(EnsembleProcesses ensemble, Table table, int znodes, int transactions, int runs, TimeSpan usual)
    {
        int above = 0;
        bool hasBar = ensemble.Name != KnownServers.ApacheName;
        Console.Error.WriteLine($"{ensemble.Name}: {znodes} znodes");
        Filling.OneParent(ensemble.Leader().EndPoint, znodes);
        ensemble.Target.Settle();
        foreach ((LagKind kind, string name) in Works)
        {
            (Trials serving, Trials before, Trials during, Trials longest) = (new(), new(), new(), new());
            for (int run = 1; run <= runs; run++)
            {
                CatchUpOutcome outcome = CatchUp.Measure(ensemble, kind, transactions, usual);
                if (hasBar && (outcome.SentAs == "Diff") != (kind == LagKind.Entries))
                    throw new InvalidOperationException($"Expected a transfer of type '{name}', but the leader logged '{outcome.SentAs}'.");
                serving.Add(outcome.UntilServing.TotalSeconds);
                before.Add(outcome.Before.Percentile(0.99));
                during.Add(outcome.During.Percentile(0.99));
                longest.Add(outcome.During.MaxNanoseconds / 1e6);
                string took = Table.Number(outcome.UntilServing.TotalSeconds);
                Console.Error.WriteLine($"  {name} ({outcome.SentAs}), {ensemble.Name}: serving after {took} s");
                Console.Error.WriteLine($"    writes during catch-up: {Describe(outcome.During)}; baseline: {Describe(outcome.Before)}");
            }

            double ratio = during.Median / before.Median;
            bool isMet = ratio <= Bar;
            if (hasBar && !isMet)
                above++;
            table.Add(
                name, ensemble.Name, Table.Number(serving.Median), Table.Number(before.Median), Table.Number(during.Median), Table.Ratio(ratio),
                hasBar ? $"≤ {Bar}x" : "", hasBar ? (isMet ? "yes" : "NO") : "", Table.Number(longest.Maximum));
        }

        return above;
    }

    private static string Describe(LatencyHistogram latency) => string.Create(
        CultureInfo.InvariantCulture,
        $"{latency.Count:#,0}, p50 {latency.Percentile(0.5):#,0} µs, p99 {latency.Percentile(0.99):#,0} µs");

    private static string Explain(Table table, int znodes, int transactions, int runs, string typed) => BenchmarkPage.Section(
        typed,
        $"""
        Server build: {KnownServers.Build}, with `{Setting}`. Runs: {runs}. The slowest write is a maximum; other values are medians.
        The tree has {znodes:#,0} znodes of 100 B, and the follower misses {transactions:#,0} writes.
        """,
        table);
}
