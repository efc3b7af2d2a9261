using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Bench.Locks;

/// <summary><c>locks costs</c>: breaks down the cost of acquiring and releasing a lock, and compares it with a lower bound.</summary>
internal static class LockCostsCommand
{
    private const string Probe = "/probe";

    public static Command Create(IReadOnlyList<LockWorkload> workloads)
    {
        Option<int> runs = CommonOptions.Runs(3);
        Option<double> seconds = CommonOptions.Seconds(1);
        var rows = new Option<int[]>("--rows")
        {
            Description = "The workloads to run, from 1 to 5.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [.. Enumerable.Range(1, workloads.Count)],
        };
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("costs", "Count the requests, transactions, fsyncs and CPU time of a lock cycle.")
        {
            runs, seconds, rows, jit, markdown,
        };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            Table table = await MeasureAsync(
                [.. workloads.Where((_, index) => arguments.GetValue(rows)!.Contains(index + 1))],
                arguments.GetValue(runs),
                TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("lock-costs", $"Medians of {arguments.GetValue(runs)} runs of {arguments.GetValue(seconds)} s.", table);
        });
        return command;
    }

    private static async Task<Table> MeasureAsync(IReadOnlyList<LockWorkload> workloads, int runs, TimeSpan duration)
    {
        using LockSystem sdk = LockSystem.Sdk(KnownServers.Coordination(KnownServers.CoordinationName, ["4lw.commands.whitelist=mntr"]));
        using LockSystem redis = LockSystem.Redis(isDurable: true);
        await using var client = CoordinationClient.Create(sdk.Server.EndPoint.ToString());
        await client.CreateAsync(Probe);
        var table = new Table(
            "The cost of one lock cycle (medians)", "Workload", "Cycles/s", redis.Server.Name, "Ratio",
            "Requests", "Transactions", "Fsyncs", "Client CPU µs", "Server CPU µs", "One write, µs")
        {
            ConsoleOnly = ["Cycles/s", redis.Server.Name, "Ratio", "Client CPU µs", "Server CPU µs", "One write, µs"],
        };
        foreach (LockWorkload workload in workloads)
        {
            // When every cycle uses a new lock name, also measure a lower bound: creating and deleting the same znodes without lock logic.
            LockSystem[] systems = workload.NewNames ? [sdk, new(sdk.Server, () => Bare(sdk.Server))] : [sdk];
            foreach (LockSystem system in systems.Append(redis))
                await workload.WarmUpAsync(system);

            List<double[]>[] results = [.. systems.Select(static _ => new List<double[]>())];
            Trials redisRates = new();
            for (int run = 0; run < runs; run++)
            {
                foreach ((int index, LockSystem system) in systems.Index())
                    results[index].Add(await SampleAsync(workload, system, client, duration));
                redisRates.Add((await workload.RunAsync(redis, duration)).PerSecond);
            }

            foreach ((int index, List<double[]> samples) in results.Index())
            {
                double[] medians = [.. samples[0].Select((_, column) => Trials.MedianOf(samples.Select(sample => sample[column])))];
                table.Add(
                [
                    index == 0 ? workload.Title : "The same as one `multi` and one delete", Table.Number(medians[0]),
                    Table.Number(redisRates.Median), Table.Ratio(medians[0] / redisRates.Median), .. medians.Skip(1).Select(Table.Number),
                ]);
            }
        }

        return table;
    }

    /// <summary>Returns the lock cycles per second, the costs per cycle, and the latency of a single write just afterward.</summary>
    private static async Task<double[]> SampleAsync(LockWorkload workload, LockSystem system, CoordinationClient client, TimeSpan duration)
    {
        double[] before = await CountAsync(system.Server, client);
        LockRun run = await workload.RunAsync(system, duration);
        double[] after = await CountAsync(system.Server, client);
        double write = await TimeAsync(async () => await client.SetAsync(Probe, ReadOnlyMemory<byte>.Empty), duration / 4);
        return [run.PerSecond, .. after.Zip(before, (end, start) => (end - start) / (run.PerSecond * duration.TotalSeconds)), write];
    }

    private static LockClient Bare(ServerProcess server)
    {
        var client = CoordinationClient.Create(server.EndPoint.ToString());
        CreateOptions container = new() { Kind = CreateKind.Container };
        CreateOptions contender = new() { Kind = CreateKind.EphemeralSequential };
        return new(
            async name =>
            {
                ZnodePath parent = $"{Probe}/{name.Replace('/', '-')}";
                TransactionOutcome outcome = await client.BeginTransaction()
                    .Create(parent, default, container)
                    .Create(parent / $"_c_{Guid.NewGuid()}-lock-", default, contender)
                    .TryCommitAsync();
                return new BareHandle(client, outcome.Results[1].Path!);
            },
            client.Dispose);
    }

    /// <summary>Returns the running totals of requests, transactions, fsyncs, client CPU time and server CPU time.</summary>
    private static async Task<double[]> CountAsync(ServerProcess server, CoordinationClient client)
    {
        ZnodeStat written = await client.SetAsync(Probe, ReadOnlyMemory<byte>.Empty);
        using var connection = new TcpClient();
        await connection.ConnectAsync(server.EndPoint);
        await connection.GetStream().WriteAsync("mntr"u8.ToArray());
        using var reader = new StreamReader(connection.GetStream());
        string[] lines = (await reader.ReadToEndAsync()).Split('\n');
        return
        [
            Value("zk_packets_received"),
            written.Mzxid,
            Value("zk_cnt_fsynctime"),
            ProcessUsage.CpuSecondsOf(Environment.ProcessId) * 1e6,
            ProcessUsage.CpuSecondsOf(server.Id) * 1e6,
        ];

        double Value(string name) => double.Parse(
            lines.Single(line => line.StartsWith(name + '\t', StringComparison.Ordinal)).AsSpan(name.Length + 1), CultureInfo.InvariantCulture);
    }

    /// <summary>Returns the mean duration of a call in microseconds.</summary>
    private static async Task<double> TimeAsync(Func<Task> call, TimeSpan duration)
    {
        long start = Stopwatch.GetTimestamp();
        int calls = 0;
        for (; Stopwatch.GetElapsedTime(start) < duration; calls++)
            await call();
        return Stopwatch.GetElapsedTime(start).TotalMicroseconds / calls;
    }

    private sealed class BareHandle(CoordinationClient client, ZnodePath path) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync() => await client.DeleteAsync(path);
    }
}
