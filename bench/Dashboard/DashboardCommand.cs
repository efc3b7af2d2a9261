using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Bench.Dashboard;

/// <summary>`dashboard`: measures the response time of each page on a large tree.</summary>
internal static class DashboardCommand
{
    private const double TargetMilliseconds = 300;
    private const int RequestsAfterScan = 3;

    public static Command Create()
    {
        var znodes = new Option<int>("--znodes") { Description = "The size of the tree.", DefaultValueFactory = _ => 100_000 };
        var shapes = new Option<TreeShape[]>("--shapes")
        {
            Description = "The shapes of the tree.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => Enum.GetValues<TreeShape>(),
        };
        var apache = new Option<bool>("--apache") { Description = "Use Apache ZooKeeper as the server." };
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("dashboard", "Measure the dashboard's pages on a large tree.")
        {
            znodes, shapes, apache, markdown,
        };
        command.SetAction((arguments, _) =>
            RunAsync(arguments.GetValue(znodes), arguments.GetValue(shapes)!, arguments.GetValue(apache), arguments.GetValue(markdown)));
        return command;
    }

    private static async Task RunAsync(int znodes, TreeShape[] shapes, bool usesApache, bool writesPage)
    {
        var table = new Table(
            $"Dashboard with {znodes} znodes (ms)", "Tree", "Page", "First", "Slowest", "Rows", "Complete", "MiB", Table.MetColumn);
        var summary = new Table("All pages", "Tree", "Slowest response (ms)", "Longest scan (ms)", "Memory while open (MiB)");
        List<bool> met = [];
        if (!usesApache)
            KnownServers.UsePublished();
        foreach (TreeShape shape in shapes)
        {
            Console.WriteLine($"Measuring {shape}");
            using ServerProcess server = usesApache ? KnownServers.Apache() : KnownServers.Coordination(KnownServers.CoordinationName, []);
            await using DashboardTree tree = await DashboardTree.CreateAsync($"{server.EndPoint}", shape, znodes);
            List<Timing> timings = [];
            foreach (string page in (string[])
                ["locks", "elections", "services", "configuration", $"znode?path={tree.Root}", "search?text=99999&values=true", "ensemble"])
            {
                Timing timing = await MeasureAsync($"{server.EndPoint}", page);
                timings.Add(timing);
                met.Add(timing.Slowest <= TargetMilliseconds);
                table.Add(
                    $"{shape}", page.Split('?')[0], $"{timing.First:0}", $"{timing.Slowest:0}", $"{timing.Rows:0}", $"{timing.Complete:0}",
                    $"{timing.MiB:0}", met[^1] ? "yes" : "no");
            }

            summary.Add(
                $"{shape}", Table.Number(timings.Max(static timing => timing.Slowest)),
                Table.Number(timings.Max(static timing => timing.Complete ?? 0)), Table.Number(timings.Max(static timing => timing.MiB)));
        }

        table.Show();
        if (writesPage)
            BenchmarkPage.Replace("dashboard", $"One run, with {znodes:#,0} znodes in each tree.", summary);
        int missed = met.Count(static isMet => !isMet);
        Console.WriteLine(ResultTable.Outcome(missed, met.Count));
    }

    /// <summary>Measures a page in a new application, so that the first request starts without a session or cached data.</summary>
    private static async Task<Timing> MeasureAsync(string server, string page)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore().AddCoordination(server);
        await using WebApplication app = builder.Build();
        app.MapCoordinationDashboard("/", static options => options.TrustLoopback = true);
        await app.StartAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(app.Urls.Single()) };
        long before = GC.GetTotalMemory(forceFullCollection: true);

        List<double> times = [];
        async Task<string> GetAsync(string path)
        {
            long sent = Stopwatch.GetTimestamp();
            string body = await http.GetStringAsync(path);
            times.Add(Stopwatch.GetElapsedTime(sent).TotalMilliseconds);
            return body;
        }

        await GetAsync("");
        var elapsed = Stopwatch.StartNew();
        double? rows = null, complete = null;
        for (int after = 0; after <= RequestsAfterScan; after += complete is null ? 0 : 1)
        {
            JsonNode reply = JsonNode.Parse(await GetAsync($"api/{page}"))!;
            if (reply["error"] is { } error)
                throw new InvalidOperationException($"{page}: {error}");
            if (reply["data"] is JsonObject data)
            {
                if (data.Any(static part => part.Value is JsonObject list && (int?)list["total"] > 0))
                    rows ??= elapsed.Elapsed.TotalMilliseconds;
                if ((bool?)data["scan"]?["isComplete"] != false)
                    complete ??= elapsed.Elapsed.TotalMilliseconds;
            }

            // Poll as often as the browser does during a scan. The host intercepts Ctrl+C, so stop the loop when the host stops.
            await Task.Delay(100, app.Lifetime.ApplicationStopping);
        }

        double mebibytes = Math.Max(0, GC.GetTotalMemory(forceFullCollection: true) - before) / (1024.0 * 1024);
        await app.StopAsync();
        return new(times[1], times.Max(), rows, complete, mebibytes);
    }

    /// <param name="First">The response time of the first request for data.</param>
    /// <param name="Slowest">The longest response time.</param>
    /// <param name="Rows">The time until the first rows appeared, or null if the page has none.</param>
    /// <param name="Complete">The time until the scan had finished.</param>
    /// <param name="MiB">The memory that the open page retains in the application.</param>
    private sealed record Timing(double First, double Slowest, double? Rows, double? Complete, double MiB);
}
