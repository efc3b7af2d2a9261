using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Coordination.Bench.Footprint;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Protocol;

namespace Coordination.Bench.Backup;

/// <summary>
/// `backup`: compares the slowest write during a backup (taking and downloading a snapshot) with the slowest write under the same load
/// without a backup. The target is that no write takes more than 100 ms during a backup.
/// </summary>
internal static class BackupCommand
{
    private const double TargetMilliseconds = 100;
    private const int Sessions = 10;
    private const string User = "super";
    private const string Password = "bench";

    public static Command Create()
    {
        var runs = new Option<int>("--runs") { Description = "Number of backups.", DefaultValueFactory = _ => 5 };
        var znodes = new Option<int>("--znodes") { Description = "Znodes to create first.", DefaultValueFactory = _ => 1_000_000 };
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("backup", "Measure the longest write during a backup.") { runs, znodes, jit, markdown };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            Table table = await MeasureAsync(arguments.GetValue(runs), arguments.GetValue(znodes));
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("backup", $"{arguments.GetValue(runs)} backups of {arguments.GetValue(znodes):N0} znodes.", table);
        });
        return command;
    }

    private static async Task<Table> MeasureAsync(int runs, int znodes)
    {
        // Periodic snapshots are off, so that the baseline contains no snapshot.
        int port = ServerProcess.FreePort();
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName,
        [
            "admin.enableServer=true", "admin.serverAddress=127.0.0.1", $"admin.serverPort={port}",
            "admin.rateLimiterIntervalInMS=0", $"zookeeper.snapCount={int.MaxValue}",
            $"DigestAuthenticationProvider.superDigest={DigestIdentity.Create(User, Password)}",
        ]);
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        client.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", $"digest {User}:{Password}");
        DataLoader.OneParent(server.EndPoint, znodes);
        server.Driver.Prepare(Sessions, 100);
        await WriteDuringAsync(server, new LatencyHistogram(), () => Task.Delay(TimeSpan.FromSeconds(2)));

        (LatencyHistogram during, LatencyHistogram without) = (new(), new());
        (TimeSpan spent, long bytes) = (TimeSpan.Zero, 0);
        for (int run = 0; run < runs; run++)
        {
            TimeSpan took = await WriteDuringAsync(server, during, async () => bytes = await DownloadAsync(client));
            await WriteDuringAsync(server, without, () => Task.Delay(took));
            spent += took;
        }

        bool isMet = during.MaxNanoseconds / 1e6 <= TargetMilliseconds;
        var table = new Table(
            string.Create(CultureInfo.InvariantCulture, $"set 100 B {Sessions}x1; a backup has {bytes >> 20} MiB and takes {spent.TotalSeconds / runs:0.0} s"),
            ["Writes", "Per second", "p99 ms", "p99.9 ms", "Longest ms", Table.MetColumn]);
        AddRow("without a backup", without, "");
        AddRow("during a backup", during, isMet ? "yes" : "NO");
        return table;

        void AddRow(string name, LatencyHistogram latency, string met) => table.Add(
            name,
            Table.Number(latency.Count / spent.TotalSeconds),
            Table.Number(latency.Percentile(0.99) / 1000),
            Table.Number(latency.Percentile(0.999) / 1000),
            Table.Number(latency.MaxNanoseconds / 1e6),
            met);
    }

    /// <summary>Downloads a backup and discards it, because backups are normally written to another machine's disk.</summary>
    private static async Task<long> DownloadAsync(HttpClient client)
    {
        using HttpResponseMessage response = await client.GetAsync("/commands/snapshot", HttpCompletionOption.ResponseHeadersRead);
        await response.EnsureSuccessStatusCode().Content.CopyToAsync(Stream.Null);
        return response.Content.Headers.ContentLength ?? 0;
    }

    /// <summary>Keeps one write in flight on each session while the activity runs, and returns the activity's duration.</summary>
    private static async Task<TimeSpan> WriteDuringAsync(ServerProcess server, LatencyHistogram latency, Func<Task> activity)
    {
        LoadSession[] sessions = [.. Enumerable.Range(0, Sessions).Select(i => LoadSession.Open(server.EndPoint, new RequestFrames(i, 100, "/bench/c"), 1))];
        try
        {
            long start = Stopwatch.GetTimestamp();
            Task running = Task.Run(activity);
            await Task.Factory.StartNew(
                () => Write(sessions, latency, () => running.IsCompleted), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            await running;
            return Array.TrueForAll(sessions, static session => session.Errors == 0)
                ? Stopwatch.GetElapsedTime(start)
                : throw new InvalidOperationException("The server rejected writes, so their latency means nothing.");
        }
        finally
        {
            Array.ForEach(sessions, static session => session.Dispose());
        }
    }

    private static void Write(LoadSession[] sessions, LatencyHistogram latency, Func<bool> hasEnded)
    {
        using var epoll = new Epoll();
        for (int i = 0; i < sessions.Length; i++)
        {
            epoll.Watch(sessions[i].Descriptor, i);
            sessions[i].Request(Workload.Set, 1);
        }

        Span<long> ready = stackalloc long[Sessions];
        for (int writing = sessions.Length; writing > 0;)
        {
            foreach (long index in ready[..epoll.Wait(ready, 20_000)])
            {
                if (sessions[index].Receive(latency) == 0)
                    continue;
                if (hasEnded())
                    writing--;
                else
                    sessions[index].Request(Workload.Set, 1);
            }
        }
    }
}
