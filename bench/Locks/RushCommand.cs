using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Recipes;
using Medallion.Threading.Redis;
using StackExchange.Redis;

namespace Coordination.Bench.Locks;

/// <summary>`rush`: few and then many callers on three clients try one name in a loop. The exit code is 1 if a target is missed.</summary>
internal static class RushCommand
{
    private const int Few = 30;
    private const int Many = 3000;

    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private static readonly Row[] Rows =
    [
        new("A semaphore of 10, held for 100 ms", HoldMs: 100, Wait, TrySemaphoreAsync, TrySemaphoreAsync),
        new("A lock, held for 10 ms", HoldMs: 10, Wait, TryLockAsync, TryLockAsync),
        new("The semaphore, steady arrivals", HoldMs: 100, Wait, TrySemaphoreAsync, OnRedis: null, IsSteady: true),
        new("The lock, steady arrivals", HoldMs: 10, Wait, TryLockAsync, OnRedis: null, IsSteady: true),
        new("A write lock, held for 10 ms", HoldMs: 10, Wait,
            static async (client, name, wait) => await client.CreateReaderWriterLock(name).TryAcquireWriteLockAsync(wait), OnRedis: null),
        new("Readers and writers in equal parts", HoldMs: 10, Wait, TryReadOrWriteAsync, OnRedis: null),
        new("Three leases of the semaphore", HoldMs: 100, Wait,
            static async (client, name, wait) => await client.CreateSemaphore(name, 10).TryAcquireAsync(3, wait), OnRedis: null),
        new("The semaphore without waiting", HoldMs: 100, TimeSpan.Zero, TrySemaphoreAsync, TrySemaphoreAsync),
        new("The lock without waiting", HoldMs: 10, TimeSpan.Zero, TryLockAsync, TryLockAsync),
    ];

    private delegate Task<IAsyncDisposable?> Attempt<in TClient>(TClient client, string name, TimeSpan wait);

    public static Command Create()
    {
        Option<double> seconds = CommonOptions.Seconds(5);
        Option<string[]> only = CommonOptions.Only();
        var delay = new Option<double>("--delay") { Description = "Milliseconds to add to each of the members' fsyncs." };
        var noRedis = new Option<bool>("--no-redis") { Description = "Measure only Coordination." };
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("rush", "Measure a lock or semaphore that thousands of callers want.")
        {
            seconds, only, delay, noRedis, jit, markdown,
        };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            string[] words = arguments.GetValue(only)!;
            IEnumerable<Row> rows = Rows
                .Where(row => words.Length == 0 || words.Any(word => row.Title.Contains(word, StringComparison.OrdinalIgnoreCase)))
                .Select(row => arguments.GetValue(noRedis) ? row with { OnRedis = null } : row);
            using InitEnsemble ensemble = InitEnsemble.Coordination(TimeSpan.FromMilliseconds(arguments.GetValue(delay)));
            ensemble.AwaitLeader();
            (Table table, bool isMet) = await MeasureAsync(ensemble, [.. rows], TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("rush", $"One run of {arguments.GetValue(seconds)} s for each figure.", table);
            return isMet ? 0 : 1;
        });
        return command;
    }

    private static async Task<(Table Table, bool IsMet)> MeasureAsync(InitEnsemble ensemble, Row[] rows, TimeSpan duration)
    {
        using ServerProcess redis = PeerServers.Redis(isDurable: false);
        ConnectionMultiplexer[] connections =
            await Task.WhenAll(ensemble.Servers.Select(_ => ConnectionMultiplexer.ConnectAsync(redis.EndPoint.ToString())));
        CoordinationClient[] clients = [.. ensemble.Servers.Select(ensemble.Connect)];
        var table = new Table(
            "Grants per second", "Workload", "System", "30 callers", "3,000 callers", "Kept",
            "Longest call, ms", "Unrelated lock, ms", Table.MetColumn);
        bool isMet = true;

        // Warm up with a small rush, which leaves a core free for tiered compilation.
        await Task.WhenAll(rows.Select(row =>
            RunAsync(clients, row with { Wait = row.Wait / 2 }, row.OnSdk, TryLockAsync, Many / 10 / Math.Min(rows.Length, 3), 15 * Wait)));
        foreach (Row row in rows)
        {
            isMet &= await AddAsync(KnownServers.CoordinationName, clients, row, row.OnSdk, TryLockAsync);
            if (row.OnRedis is { } onRedis)
                await AddAsync<IDatabase>(redis.Name, [.. connections.Select(static c => c.GetDatabase())], row, onRedis, TryLockAsync);
        }

        foreach (IAsyncDisposable client in clients.Concat<IAsyncDisposable>(connections))
            await client.DisposeAsync();
        return (table, isMet);

        async Task<bool> AddAsync<TClient>(string system, TClient[] all, Row row, Attempt<TClient> attempt, Attempt<TClient> unrelated)
        {
            Result few = await RunAsync(all, row, attempt, unrelated, Few, duration);
            Result many = await RunAsync(all, row, attempt, unrelated, Many, duration);
            double kept = many.PerSecond / few.PerSecond;
            bool holds = kept >= 0.8 && many.UnrelatedMs < 250;
            table.Add(
                row.Title, system, Table.Rounded(few.PerSecond), Table.Rounded(many.PerSecond), Table.Percent(kept),
                Table.Rounded(many.LongestMs), Table.Rounded(many.UnrelatedMs), holds ? "yes" : "NO");
            return holds;
        }
    }

    /// <summary>Runs one workload. Grants count from the first timeouts on, and the longest calls from the start.</summary>
    private static async Task<Result> RunAsync<TClient>(
        TClient[] clients, Row row, Attempt<TClient> attempt, Attempt<TClient> unrelated, int callers, TimeSpan duration)
    {
        string name = $"/locks/{Guid.NewGuid():N}";
        TimeSpan from = callers == Few ? RetryPause : Wait;
        var clock = Stopwatch.StartNew();
        Task<(int Grants, double LongestMs)> other = CallAsync(() => unrelated(clients[0], name + "-other", Wait), holdMs: 50);
        (int Grants, double LongestMs)[] results = await Task.WhenAll(Enumerable.Range(0, callers).Select(i => Task.Run(async () =>
        {
            await Task.Delay(row.IsSteady ? from * i / callers : TimeSpan.Zero);
            return await CallAsync(() => attempt(clients[i % clients.Length], name, row.Wait), row.HoldMs);
        })));
        return new(results.Sum(static r => r.Grants) / duration.TotalSeconds, results.Max(static r => r.LongestMs), (await other).LongestMs);

        async Task<(int Grants, double LongestMs)> CallAsync(Func<Task<IAsyncDisposable?>> call, int holdMs)
        {
            (int grants, double longest) = (0, 0);
            for (TimeSpan asked = clock.Elapsed; asked < from + duration; asked = clock.Elapsed)
            {
                await using IAsyncDisposable? handle = await call();
                TimeSpan answered = clock.Elapsed;
                longest = Math.Max(longest, (answered - asked).TotalMilliseconds);
                if (answered >= from + duration)
                    break;
                if (handle is not null)
                {
                    grants += answered >= from ? 1 : 0;
                    await Task.Delay(holdMs);
                }
                else if (row.Wait == TimeSpan.Zero)
                {
                    await Task.Delay(RetryPause * (0.5 + Random.Shared.NextDouble()));
                }
            }

            return (grants, longest);
        }
    }

    private static async Task<IAsyncDisposable?> TryLockAsync(CoordinationClient client, string name, TimeSpan wait) =>
        await client.CreateLock(name).TryAcquireAsync(wait);

    private static async Task<IAsyncDisposable?> TryLockAsync(IDatabase redis, string name, TimeSpan wait) =>
        await new RedisDistributedLock(name, redis).TryAcquireAsync(wait);

    private static async Task<IAsyncDisposable?> TrySemaphoreAsync(CoordinationClient client, string name, TimeSpan wait) =>
        await client.CreateSemaphore(name, 10).TryAcquireAsync(wait);

    private static async Task<IAsyncDisposable?> TrySemaphoreAsync(IDatabase redis, string name, TimeSpan wait) =>
        await new RedisDistributedSemaphore(name, 10, redis).TryAcquireAsync(wait);

    private static async Task<IAsyncDisposable?> TryReadOrWriteAsync(CoordinationClient client, string name, TimeSpan wait)
    {
        if (Random.Shared.Next(2) == 0)
            return await client.CreateReaderWriterLock(name).TryAcquireReadLockAsync(wait);
        return await client.CreateReaderWriterLock(name).TryAcquireWriteLockAsync(wait);
    }

    /// <summary>A workload. Its callers start at once or, if it is steady, spread evenly over one timeout.</summary>
    private sealed record Row(
        string Title, int HoldMs, TimeSpan Wait, Attempt<CoordinationClient> OnSdk, Attempt<IDatabase>? OnRedis, bool IsSteady = false);

    private sealed record Result(double PerSecond, double LongestMs, double UnrelatedMs);
}
