using System.CommandLine;
using System.Globalization;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Ensembles;

/// <summary>
/// <c>scaling</c>: spreads the same sessions over one, two and three servers of an ensemble. Each server has the same small CPU quota.
/// </summary>
internal static class ScalingCommand
{
    private static readonly (string Name, Workload Workload)[] Works = [("get 12x10", Workload.Get)];

    public static Command Create(string[] typed)
    {
        var runs = new Option<int>("--runs")
        {
            Description = "Number of runs per workload. The median is reported.",
            DefaultValueFactory = _ => 5,
        };
        var seconds = new Option<double>("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => 1 };
        var share = new Option<double>("--share")
        {
            Description = "CPU quota per server, as a fraction of one core.",
            DefaultValueFactory = _ => 0.1,
        };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var command = new Command("scaling", "Measure how read throughput scales with the number of servers, each under a CPU quota.")
        {
            runs, seconds, share, markdown,
        };
        command.SetAction(arguments =>
        {
            if (ProcessorQuota.Obstacle is { } obstacle)
            {
                Console.WriteLine($"Not measured: {obstacle}.");
                return 0;
            }

            double each = arguments.GetValue(share);
            Table table = Measure(arguments.GetValue(runs), TimeSpan.FromSeconds(arguments.GetValue(seconds)), each);
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace(KnownServers.RepositoryRoot(), "scaling", Explain(table, each, string.Join(' ', typed)));
            return 0;
        });
        return command;
    }

    private static Table Measure(int runs, TimeSpan duration, double share)
    {
        var samples = new Dictionary<(string Ensemble, string Work, int Servers), Samples>();
        List<EnsembleProcesses> ensembles = [];
        List<ProcessorQuota> quotas = [];
        try
        {
            ensembles.Add(KnownServers.OurEnsemble().AwaitAll());
            if (KnownServers.ApacheIsInstalled)
                ensembles.Add(KnownServers.ApacheEnsemble().AwaitAll());

            // Warm up before setting the quota, so that JIT compilation does not count against it.
            foreach (EnsembleProcesses ensemble in ensembles)
            {
                foreach ((_, Workload workload) in Works)
                    new LoadDriver(ensemble.Target).Drive(CellOf(workload), TimeSpan.FromSeconds(3));
            }

            quotas.AddRange(ensembles.SelectMany(ensemble => ensemble.Servers).Select(server => ProcessorQuota.Set(server.Id, share)));
            for (int run = 1; run <= runs; run++)
            {
                Console.Error.WriteLine($"run {run} of {runs}");
                foreach (EnsembleProcesses ensemble in ensembles)
                    Drive(ensemble, duration, samples);
            }
        }
        finally
        {
            quotas.ForEach(static quota => quota.Dispose());
            ensembles.ForEach(static ensemble => ensemble.Dispose());
        }

        return TableOf([.. ensembles.Select(static ensemble => ensemble.Name)], samples);
    }

    private static void Drive(EnsembleProcesses ensemble, TimeSpan duration, Dictionary<(string Ensemble, string Work, int Servers), Samples> samples)
    {
        foreach ((string work, Workload workload) in Works)
        {
            for (int servers = 1; servers <= EnsembleProcesses.Size; servers++)
            {
                Sample sample = new LoadDriver(ensemble.TargetOf(servers)).Drive(CellOf(workload), duration);
                (string, string, int) key = (ensemble.Name, work, servers);
                if (!samples.TryGetValue(key, out Samples? all))
                    samples[key] = all = new Samples();
                all.Add(sample);
                Console.Error.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {work}, {ensemble.Name}, {servers} servers: {sample.PerSecond:#,0}/s, p50 {sample.P50:#,0} µs, generator CPU {sample.GeneratorLoad:0%}"));
            }
        }
    }

    // Twelve sessions divide evenly among one, two or three servers.
    private static Cell CellOf(Workload workload) => new(workload, 12, 10, 100);

    private static Table TableOf(string[] ensembles, Dictionary<(string Ensemble, string Work, int Servers), Samples> samples)
    {
        var table = new Table("Read scaling", "Workload", "Server", "Servers in use", "Operations/s", "Speedup", "Generator CPU");
        foreach ((string work, _) in Works)
        {
            foreach (string ensemble in ensembles)
            {
                for (int servers = 1; servers <= EnsembleProcesses.Size; servers++)
                {
                    Samples all = samples[(ensemble, work, servers)];
                    table.Add(
                        work,
                        ensemble,
                        $"{servers}",
                        Table.Number(all.PerSecond),
                        Table.Ratio(all.PerSecond / samples[(ensemble, work, 1)].PerSecond),
                        all.GeneratorLoad.ToString("0%", CultureInfo.InvariantCulture));
                }
            }
        }

        return table;
    }

    private static string Explain(Table table, double share, string typed) =>
        BenchmarkPage.Section(typed, $"Server build: {KnownServers.Build}. Each server is limited to {share:0%} of one core.", table);
}
