using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Footprint;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench;

/// <summary>`scrape`: compares a server that is scraped once a second with one that has HTTP off. The exit code is 1 if it loses 3%.</summary>
internal static class ScrapeCommand
{
    private const double Target = 0.97;

    public static Command Create(string[] typed)
    {
        var runs = new Option<int>("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => 7 };
        var seconds = new Option<int>("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => 2 };
        var znodes = new Option<int>("--znodes") { Description = "Znodes to create first.", DefaultValueFactory = _ => 1_000_000 };
        var jit = new Option<bool>("--jit") { Description = "Use the server as built instead of publishing it with Native AOT." };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var command = new Command("scrape", "Measure what a Prometheus scrape per second costs.") { runs, seconds, znodes, jit, markdown };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            (Table table, bool isMet) = await MeasureAsync(
                arguments.GetValue(runs), TimeSpan.FromSeconds(arguments.GetValue(seconds)), arguments.GetValue(znodes));
            table.Show();
            if (arguments.GetValue(markdown))
            {
                BenchmarkPage.Replace(KnownServers.RepositoryRoot(), "scrape", BenchmarkPage.Section(
                    string.Join(' ', typed),
                    $"Server build: {KnownServers.Build}. Medians of {arguments.GetValue(runs)} runs with {arguments.GetValue(znodes):N0} znodes.",
                    table));
            }

            return isMet ? 0 : 1;
        });
        return command;
    }

    private static async Task<(Table Table, bool IsMet)> MeasureAsync(int runs, TimeSpan duration, int znodes)
    {
        int port = ServerProcess.FreePort();
        using ServerProcess scraped = KnownServers.Ours("scraped", ["metricsProvider.httpHost=127.0.0.1", $"metricsProvider.httpPort={port}"]);
        using ServerProcess plain = KnownServers.Ours("HTTP off", []);
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        Filling.OneParent(scraped.EndPoint, znodes);
        Filling.OneParent(plain.EndPoint, znodes);

        var table = new Table(
            "Scraping once a second (medians)", ["Workload", "HTTP off, ops/s", "Scraped, ops/s", "Ratio", "Scrape ms", Table.MetColumn]);
        bool isMet = true;
        foreach (Workload workload in (Workload[])[Workload.Get, Workload.Set, Workload.Mixed])
        {
            Cell cell = new(workload, 10, 10, 100);
            List<double> scrapes = [];
            List<(double Off, double On)> pairs = [];

            // Run 0 is the warm-up. The order alternates, so that neither server always follows the other.
            for (int run = 0; run <= runs; run++)
            {
                double? first = run % 2 == 0 ? await DriveAsync(plain, cell, duration) : null;
                double on = await DriveScrapedAsync(scraped, cell, duration, client, scrapes);
                double off = first ?? await DriveAsync(plain, cell, duration);
                if (run > 0)
                    pairs.Add((off, on));
            }

            double ratio = Median(pairs.Select(static pair => pair.On / pair.Off));
            isMet &= ratio >= Target;
            table.Add(
                $"{workload.ToString().ToLowerInvariant()} 100 B 10x10",
                Table.Number(Median(pairs.Select(static pair => pair.Off))),
                Table.Number(Median(pairs.Select(static pair => pair.On))),
                Table.Ratio(ratio),
                Table.Number(Median(scrapes)),
                ratio >= Target ? "yes" : "NO");
        }

        return (table, isMet);
    }

    /// <summary>Scrapes only while this server is driven, so that the other server's runs do not share the cost.</summary>
    private static async Task<double> DriveScrapedAsync(ServerProcess server, Cell cell, TimeSpan duration, HttpClient client, List<double> scrapes)
    {
        Task<double> driving = DriveAsync(server, cell, duration);
        for (Task next = Task.Delay(500); await Task.WhenAny(driving, next) == next;)
        {
            next = Task.Delay(1000);
            long start = Stopwatch.GetTimestamp();
            await client.GetByteArrayAsync("/metrics");
            scrapes.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }

        return await driving;
    }

    private static Task<double> DriveAsync(ServerProcess server, Cell cell, TimeSpan duration) => Task.Factory.StartNew(
        () => server.Driver.Drive(cell, duration).PerSecond, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static double Median(IEnumerable<double> values) =>
        values.Order().ToArray() is { Length: > 0 } sorted ? sorted[sorted.Length / 2] : double.NaN;
}
