using System.CommandLine;
using System.Diagnostics;
using System.Reactive.Linq;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Recipes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Bench.Discovery;

/// <summary>Measures what service discovery adds to an HTTP call. The caller and two instances share this process.</summary>
internal static class DiscoveryCommand
{
    private const string Plain = "Plain HttpClient";
    private const string Provider = "AddServiceDiscovery()";
    private const string Handler = "AddCoordinationServiceDiscovery()";
    private const int WarmUpRounds = 3;

    public static Command Create()
    {
        (Option<int> runs, Option<double> seconds) = (CommonOptions.Runs(15), CommonOptions.Seconds(0.5));
        var command = new Command("discovery", "Measure the time and allocation of an HTTP call with service discovery.") { runs, seconds };
        command.SetAction(async (arguments, _) =>
            (await RunAsync(Math.Max(1, arguments.GetValue(runs)), TimeSpan.FromSeconds(arguments.GetValue(seconds)))).Show());
        return command;
    }

    private static async Task<Table> RunAsync(int runs, TimeSpan duration)
    {
        // The server is idle during the calls. With an environment, it runs as built instead of being published first.
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, [], new Dictionary<string, string>());
        string servers = server.EndPoint.ToString();
        await using WebApplication first = await StartInstanceAsync(servers);
        await using WebApplication second = await StartInstanceAsync(servers);

        ServiceCollection services = new();
        services.AddCoordination(servers).AddServiceDiscovery();
        services.ConfigureHttpClientDefaults(static http => http.UseSocketsHttpHandler(static (handler, _) => handler.UseProxy = false));
        services.AddHttpClient(Provider).AddServiceDiscovery();
        services.AddHttpClient(Handler).AddCoordinationServiceDiscovery();
        await using ServiceProvider caller = services.BuildServiceProvider();

        Uri[] direct = [new(first.Urls.Single()), new(second.Urls.Single())];
        Uri[] named = [new("http://stock")];
        string[] clients = [Plain, Provider, Handler];

        // The clients take turns, so that a change in the machine's load affects them all.
        List<Cost[]> rounds = [];
        for (int round = 0; round < WarmUpRounds + runs; round++)
        {
            var costs = new Cost[clients.Length];
            foreach ((int index, string name) in clients.Index())
            {
                using HttpClient http = caller.GetRequiredService<IHttpClientFactory>().CreateClient(name);
                costs[index] = await MeasureAsync(http, name == Plain ? direct : named, round < WarmUpRounds ? TimeSpan.FromSeconds(2) : duration);
            }

            rounds.Add(costs);
        }

        var table = new Table("One GET over loopback", "Client", "Time, µs", "Added, µs", "Allocated, bytes", "Added, bytes");
        foreach ((int i, string name) in clients.Index())
        {
            table.Add(
                name,
                Median(round => round[i].Microseconds),
                i == 0 ? "" : Median(round => round[i].Microseconds - round[0].Microseconds),
                Median(round => round[i].Bytes),
                i == 0 ? "" : Median(round => round[i].Bytes - round[0].Bytes));
        }

        return table;

        string Median(Func<Cost[], double> metric) => Table.Number(Trials.MedianOf(rounds.Skip(WarmUpRounds).Select(metric)));
    }

    private static async Task<WebApplication> StartInstanceAsync(string servers)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = "Development" });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddCoordination(servers).AddServiceRegistration("stock");
        WebApplication instance = builder.Build();
        instance.Run(static _ => Task.CompletedTask);
        await instance.StartAsync();
        await instance.Services.GetRequiredKeyedService<IServiceRegistration>("stock").Status
            .FirstAsync(static status => status.State == RegistrationState.Registered);
        return instance;
    }

    private static async Task<Cost> MeasureAsync(HttpClient http, Uri[] urls, TimeSpan duration)
    {
        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        long started = Stopwatch.GetTimestamp();
        int calls = 0;
        do
        {
            using HttpResponseMessage response = await http.GetAsync(urls[calls++ % urls.Length]);
            response.EnsureSuccessStatusCode();
        }
        while (Stopwatch.GetElapsedTime(started) < duration);

        double microseconds = Stopwatch.GetElapsedTime(started).TotalMicroseconds;
        return new(microseconds / calls, (double)(GC.GetTotalAllocatedBytes(precise: true) - allocated) / calls);
    }

    private sealed record Cost(double Microseconds, double Bytes);
}
