using System.CommandLine;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Threading.Channels;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Logging;

namespace Coordination.Bench.Partitions;

/// <summary>The program of a <see cref="WorkerProcess"/>. It prints each start and end of a partition's work.</summary>
internal static class PartitionWorker
{
    public const string Verb = "partition-worker";
    public const string Join = "join";
    public const string Leave = "leave";
    public const string Heap = "heap";
    public const string Started = "+";
    public const string Ended = "-";

    public static Command Create()
    {
        var servers = new Argument<string>("servers");
        var folder = new Argument<string>("folder");
        var partitions = new Argument<int>("partitions");
        var guids = new Argument<bool>("guids");
        var instances = new Argument<int>("instances");
        var release = new Argument<string?>("release") { DefaultValueFactory = _ => null };
        var command = new Command(Verb, "Run instances for the partitions command.") { servers, folder, partitions, guids, instances, release };
        command.Hidden = true;
        command.SetAction((arguments, _) => SdkBuild.CurrentAnd(arguments.GetValue(release))[^1].Bind(ServeAsync)(
            arguments.GetValue(servers)!, arguments.GetValue(folder)!,
            Names(arguments.GetValue(partitions), arguments.GetValue(guids)), arguments.GetValue(instances)));
        return command;
    }

    private static string[] Names(int count, bool areGuids) =>
        [.. Enumerable.Range(0, count).Select(i => areGuids ? $"{new Guid(SHA256.HashData(BitConverter.GetBytes(i))[..16])}" : $"tenant-{i}")];

    private static async Task ServeAsync(string servers, string folder, string[] names, int instances)
    {
        using ILoggerFactory logs = LoggerFactory.Create(static logging => logging
            .SetMinimumLevel(LogLevel.Warning).AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace));
        Channel<string> lines = Channel.CreateUnbounded<string>();
        Task printing = PrintAsync(lines.Reader);
        while (await ReadCommandAsync() is Join)
        {
            using var stop = new CancellationTokenSource();
            Task running = Task.WhenAll(Enumerable.Range(0, instances).Select(i => RunInstanceAsync($"{Environment.ProcessId}.{i}", stop.Token)));
            while (await ReadCommandAsync() is Heap)
                lines.Writer.TryWrite($"{Heap} {GC.GetTotalMemory(forceFullCollection: true)}");
            await stop.CancelAsync();
            await running;
        }

        lines.Writer.Complete();
        await printing;

        async Task RunInstanceAsync(string instance, CancellationToken stopping)
        {
            var options = new CoordinationOptions
            {
                ConnectionString = servers,
                Tls = new() { Enabled = true, AuthoritiesFile = $"{folder}/ca.pem", CertificateFile = $"{folder}/app.pem" },
            };
            await using var client = new CoordinationClient(options, new() { Logger = logs.CreateLogger(instance) });
            await client.CreatePartitioner("/tenants", names).RunAsync(
                async (partition, token) =>
                {
                    lines.Writer.TryWrite($"{Started} {instance} {partition.Name} {Stopwatch.GetTimestamp()}");
                    await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    lines.Writer.TryWrite($"{Ended} {instance} {partition.Name} {Stopwatch.GetTimestamp()}");
                },
                stopping);
        }
    }

    // A console read blocks its thread, which must not be one of the pool's few.
    private static Task<string?> ReadCommandAsync() =>
        Task.Factory.StartNew(Console.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    // Prints in batches, so that reporting takes little CPU time from the moves.
    private static async Task PrintAsync(ChannelReader<string> lines)
    {
        await using var output = new StreamWriter(Console.OpenStandardOutput(), bufferSize: 16_384);
        while (await lines.WaitToReadAsync())
        {
            await Task.Delay(50);
            while (lines.TryRead(out string? line))
                await output.WriteLineAsync(line);
            await output.FlushAsync();
        }
    }
}
