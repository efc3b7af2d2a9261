using System.Diagnostics;
using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Bench.Clients;

/// <summary>The .NET client process of the <c>client</c> benchmark. It accepts the same commands as <c>java/ClientPeer.java</c>.</summary>
internal static class SdkClientProgram
{
    private const int ValueSize = 100;
    private static readonly ZnodePath LockPath = "/bench/ours";
    private static readonly ZnodePath QueuePath = "/bench/our-queue";
    private static readonly ZnodePath ReadPath = "/client-get";

    /// <summary>Runs commands until standard input ends.</summary>
    public static async Task<int> RunAsync()
    {
        while (await Console.In.ReadLineAsync() is { } line)
        {
            string[] order = line.Split(' ');
            int count = int.Parse(order[2], CultureInfo.InvariantCulture);
            var duration = TimeSpan.FromSeconds(double.Parse(order[3], CultureInfo.InvariantCulture));
            await (order[0] switch
            {
                "get" => GetAsync(order[1], count, duration),
                "queue" => DrainAsync(order[1], count),
                "worker" => DrainWithWorkerAsync(order[1], count),
                _ => LockAsync(order[1], count, duration, waitsForRelease: order[0] == "lock"),
            });
            Console.WriteLine("closed");
        }

        return 0;
    }

    private static async Task LockAsync(string address, int contenders, TimeSpan duration, bool waitsForRelease)
    {
        var clients = new CoordinationClient[contenders];
        for (int i = 0; i < contenders; i++)
        {
            clients[i] = CoordinationClient.Create(address);
            await clients[i].ConnectAsync();
        }

        await ReadyAsync();
        long began = Stopwatch.GetTimestamp();
        List<long>[] cycles = await Task.WhenAll(clients.Select(client => Task.Run(() => ContendAsync(client.CreateLock(LockPath), began, duration, waitsForRelease))));
        TimeSpan elapsed = Stopwatch.GetElapsedTime(began);
        long[] sorted = [.. cycles.SelectMany(static own => own).Order()];
        await ReportAsync(sorted.Length, elapsed, sorted[(int)Math.Ceiling(0.99 * sorted.Length) - 1], allocated: 0);
        foreach (CoordinationClient client in clients)
            await client.DisposeAsync();
    }

    private static async Task<List<long>> ContendAsync(IDistributedLock mutex, long began, TimeSpan duration, bool waitsForRelease)
    {
        List<long> cycles = [];
        do
        {
            long startedAt = Stopwatch.GetTimestamp();
            IDistributedLockHandle handle = await mutex.AcquireAsync();
            if (waitsForRelease)
                await handle.DisposeAsync();
            else
                handle.Dispose();

            cycles.Add((long)Stopwatch.GetElapsedTime(startedAt).TotalNanoseconds);
        }
        while (Stopwatch.GetElapsedTime(began) < duration);
        return cycles;
    }

    private static async Task GetAsync(string address, int inFlight, TimeSpan duration)
    {
        await using CoordinationClient client = CoordinationClient.Create(address);
        if (await client.ExistsAsync(ReadPath) is null)
            await client.CreateAsync(ReadPath, new byte[ValueSize]);
        await ReadyAsync();

        // Count all threads, because most of a call's memory is allocated on the client's I/O thread.
        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        long began = Stopwatch.GetTimestamp();
        long[] responses = await Task.WhenAll(Enumerable.Range(0, inFlight).Select(_ => Task.Run(() => ReadAsync(client, began, duration))));
        TimeSpan elapsed = Stopwatch.GetElapsedTime(began);
        await ReportAsync(responses.Sum(), elapsed, p99: 0, GC.GetTotalAllocatedBytes(precise: true) - allocated);
    }

    private static async Task<long> ReadAsync(CoordinationClient client, long began, TimeSpan duration)
    {
        long responses = 0;
        do
        {
            if (await client.TryGetAsync(ReadPath) is not { Data.Length: ValueSize })
                throw new InvalidOperationException($"{ReadPath} has an unexpected value.");
            responses++;
        }
        while (Stopwatch.GetElapsedTime(began) < duration);
        return responses;
    }

    /// <summary>Measures until the handler has seen one further item, because every item before it has then been completed.</summary>
    private static async Task DrainAsync(string address, int items)
    {
        await using CoordinationClient client = CoordinationClient.Create(address);
        IDistributedQueue queue = client.CreateQueue(QueuePath);
        await Parallel.ForAsync(0, items + 1, new ParallelOptions { MaxDegreeOfParallelism = 100 }, (_, token) => queue.PutAsync(new byte[ValueSize], token));
        await ReadyAsync();

        int seen = 0;
        TaskCompletionSource<TimeSpan> drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenSource stopping = new();
        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        long began = Stopwatch.GetTimestamp();
        Task consumer = queue.ProcessAsync(
            async (item, token) =>
            {
                if (seen++ < items)
                    return;
                TimeSpan elapsed = Stopwatch.GetElapsedTime(began);
                await item.CompleteAsync(token);
                drained.SetResult(elapsed);
            },
            stopping.Token);
        await await Task.WhenAny(consumer, drained.Task);
        await ReportAsync(items, await drained.Task, p99: 0, GC.GetTotalAllocatedBytes(precise: true) - allocated);
        await stopping.CancelAsync();
        await consumer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (await queue.CountAsync() != 0)
            throw new InvalidOperationException($"{QueuePath} still has items.");
    }

    /// <summary>The same measurement through a host, whose start is included.</summary>
    private static async Task DrainWithWorkerAsync(string address, int items)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        var countdown = new Countdown(items + 1);
        builder.Services.AddSingleton(countdown).AddCoordination(address).AddQueues(QueuePath.Parent.Value).AddQueueWorker<Mail, MailHandler>(QueuePath.Name);
        using IHost host = builder.Build();
        IQueueProvider queues = host.Services.GetRequiredService<IQueueProvider>();
        JsonQueue<Mail> queue = queues.CreateQueue<Mail>(QueuePath.Name);
        await Parallel.ForAsync(
            0, items + 1, new ParallelOptions { MaxDegreeOfParallelism = 100 }, (i, token) => queue.PutAsync(new(i, new('x', ValueSize - 20)), token));
        await ReadyAsync();

        long allocated = GC.GetTotalAllocatedBytes(precise: true);
        long began = Stopwatch.GetTimestamp();
        await host.StartAsync();
        await ReportAsync(items, Stopwatch.GetElapsedTime(began, await countdown.Ended), p99: 0, GC.GetTotalAllocatedBytes(precise: true) - allocated);
        await host.StopAsync();
        if (await queues.CreateQueue(QueuePath.Name).CountAsync() != 0)
            throw new InvalidOperationException($"{QueuePath} still has items.");
    }

    private static async Task ReadyAsync()
    {
        Console.WriteLine("ready");
        await Console.In.ReadLineAsync();
    }

    private static async Task ReportAsync(long operations, TimeSpan elapsed, long p99, long allocated)
    {
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{operations} {(long)elapsed.TotalNanoseconds} {p99} {allocated}"));
        await Console.In.ReadLineAsync();
    }

    private sealed record Mail(int Id, string Text);

    private sealed class Countdown(int count)
    {
        private readonly TaskCompletionSource<long> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _left = count;

        /// <summary>The timestamp of the last signal.</summary>
        public Task<long> Ended => _ended.Task;

        public void Signal()
        {
            if (--_left == 0)
                _ended.SetResult(Stopwatch.GetTimestamp());
        }
    }

    private sealed class MailHandler(Countdown countdown) : IQueueHandler<Mail>
    {
        public Task HandleAsync(QueueMessage<Mail> message, CancellationToken cancellationToken)
        {
            countdown.Signal();
            return Task.CompletedTask;
        }
    }
}
