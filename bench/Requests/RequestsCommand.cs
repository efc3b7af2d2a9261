using System.CommandLine;
using Coordination.Bench.Locks;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Requests;

/// <summary>`requests`: compares <c>RequireLock</c> over HTTP with an endpoint that uses DistributedLock on durable Redis.</summary>
internal static class RequestsCommand
{
    private static readonly int[] Connections = [1, 64, 256];

    public static Command Create()
    {
        (Option<int> runs, Option<double> seconds) = (CommonOptions.Runs(7), CommonOptions.Seconds(1));
        (Option<bool> jit, Option<bool> markdown, Option<string?> beside) = (CommonOptions.Jit(), CommonOptions.Markdown(), SdkBuild.BesideOption("AspNetCore"));
        var command = new Command("requests", "Compare RequireLock over HTTP with DistributedLock on durable Redis.") { runs, seconds, beside, jit, markdown };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            Table table = await MeasureAsync(arguments.GetValue(beside), arguments.GetValue(runs), TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("requests", $"Medians of {arguments.GetValue(runs)} runs of {arguments.GetValue(seconds)} s.", table);
        });
        return command;
    }

    private static async Task<Table> MeasureAsync(string? release, int runs, TimeSpan duration)
    {
        using ServerProcess redis = PeerServers.Redis(isDurable: true);
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        string servers = $"ConnectionStrings:Coordination={server.EndPoint}";
        using RequestLoad peer = new(LockedApplication.Launch(redis.Name, LockedApplication.RedisLock, release: null, $"Redis={redis.EndPoint}"));
        using RequestLoad current = new(LockedApplication.Launch(server.Name, LockedApplication.SdkLock, release: null, servers));
        using RequestLoad? released = release is null ? null : new(LockedApplication.Launch($"SDK {release}", LockedApplication.SdkLock, release, servers));
        using RequestLoad bare = new(LockedApplication.Launch("No lock", LockedApplication.NoLock, release: null));
        RequestLoad[] loads = [.. new[] { peer, current, released, bare }.OfType<RequestLoad>()];
        foreach (RequestLoad load in loads)
            await load.WarmUpAsync(Connections[1]);

        var table = new Table("Requests on new names (medians)", "Connections", "Lock", "Requests/s", "Ratio to Redis", "Allocated per request, kB");
        foreach (int connections in Connections)
        {
            // The applications take turns, so that a slow period of the machine affects them all. The first round opens the connections.
            List<RequestRun>[] results = [.. loads.Select(static _ => new List<RequestRun>())];
            for (int run = 0; run <= runs; run++)
            {
                foreach ((int index, RequestLoad load) in loads.Index())
                    results[index].Add(await load.RunAsync(connections, duration));
            }

            double[] rates = Array.ConvertAll(results, static result => Trials.MedianOf(result.Skip(1).Select(static run => run.PerSecond)));
            foreach ((int i, RequestLoad load) in loads.Index())
            {
                double bytes = Trials.MedianOf(results[i].Skip(1).Select(static run => run.Bytes));
                table.Add($"{connections}", load.Name, Table.Number(rates[i]), Table.Ratio(rates[i] / rates[0]), Table.Number(bytes / 1024));
            }
        }

        return table;
    }
}
