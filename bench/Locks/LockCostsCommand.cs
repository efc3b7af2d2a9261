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

/// <summary><c>locks costs</c>: breaks down the cost of one lock cycle, and measures the round trips that no design can avoid.</summary>
internal static class LockCostsCommand
{
    private const string Probe = "/probe";

    public static Command Create(IReadOnlyList<LockWorkload> workloads)
    {
        Option<double> seconds = CommonOptions.Seconds(2);
        var rows = new Option<int[]>("--rows")
        {
            Description = "The workloads to run, from 1 to 5.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [.. Enumerable.Range(1, workloads.Count)],
        };
        Option<bool> jit = CommonOptions.Jit();
        var command = new Command("costs", "Count the requests, transactions, fsyncs and CPU time of a lock cycle.") { seconds, rows, jit };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            await MeasureAsync(
                [.. workloads.Where((_, index) => arguments.GetValue(rows)!.Contains(index + 1))], TimeSpan.FromSeconds(arguments.GetValue(seconds)));
        });
        return command;
    }

    private static async Task MeasureAsync(IReadOnlyList<LockWorkload> workloads, TimeSpan duration)
    {
        using LockSystem system = LockSystem.Sdk(KnownServers.Ours(KnownServers.OurName, ["4lw.commands.whitelist=mntr"]));
        await using var client = CoordinationClient.Create(system.Server.EndPoint.ToString());
        await client.CreateAsync(Probe);
        var table = new Table(
            "The cost of one lock cycle",
            "Workload", "Cycles per second", "Requests", "Transactions", "Fsyncs", "Client CPU in µs", "Server CPU in µs", "Write in µs", "Read in µs");
        foreach ((LockWorkload workload, LockSystem locks) in workloads.SelectMany(workload => WithFloor(workload, system)))
        {
            await workload.WarmUpAsync(locks);
            double[] before = await CountAsync(system.Server, client);
            LockRun run = await workload.RunAsync(locks, duration);
            double[] after = await CountAsync(system.Server, client);

            // The disk's speed varies, so the baseline is measured next to each workload.
            double write = await TimeAsync(async () => await client.SetAsync(Probe, ReadOnlyMemory<byte>.Empty), duration / 4);
            double read = await TimeAsync(async () => await client.ExistsAsync(Probe), duration / 4);
            double cycles = run.PerSecond * duration.TotalSeconds;
            table.Add(
            [
                workload.Title,
                Table.Number(run.PerSecond),
                .. after.Zip(before, (end, start) => $"{(end - start) / cycles:N2}"),
                $"{write:N0}",
                $"{read:N0}",
            ]);
        }

        table.Show();
    }

    /// <summary>
    /// Adds a baseline to a workload with concurrent new names: the fewest requests that create the same znodes, with no lock logic.
    /// </summary>
    private static (LockWorkload, LockSystem)[] WithFloor(LockWorkload workload, LockSystem system) => workload is { NewNames: true, Callers: > 1 }
        ? [(workload, system), (workload with { Title = "The same as one multi and one delete" }, new(system.Server, () => Bare(system.Server)))]
        : [(workload, system)];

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
                    .CommitAsync();
                return new BareHandle(client, outcome.Results[1].Path!);
            },
            client.Dispose);
    }

    /// <summary>Returns the totals for the table's columns from requests to server CPU.</summary>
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
