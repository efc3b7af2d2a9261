using System.CommandLine;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Recipes;
using Medallion.Threading.Redis;
using StackExchange.Redis;

namespace Coordination.Bench.Locks;

/// <summary>`rush`: few and then many callers on three clients try one name in a loop.</summary>
internal static class RushCommand
{
    private const int Few = 30;
    private const int Many = 3000;
    private const string PlainLock = "A lock, held for 10 ms";

    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private static readonly Row[] Rows =
    [
        new("A semaphore of 10, held for 100 ms", HoldMs: 100, Wait, TrySemaphoreAsync, TrySemaphoreAsync),
        new(PlainLock, HoldMs: 10, Wait, TryLockAsync, TryLockAsync),
        new("The semaphore, steady arrivals", HoldMs: 100, Wait, TrySemaphoreAsync, OnRedis: null, IsSteady: true),
        new("The lock, steady arrivals", HoldMs: 10, Wait, TryLockAsync, OnRedis: null, IsSteady: true),
        new("A write lock, held for 10 ms", HoldMs: 10, Wait,
            static async (client, name, wait) => await client.CreateReaderWriterLock(name).TryAcquireWriteLockAsync(wait), OnRedis: null),
        new("Readers and writers in equal parts", HoldMs: 10, Wait, TryReadOrWriteAsync, OnRedis: null),
        new("The lock, nested in a lock of each caller", HoldMs: 10, Wait, TryNestedAsync, OnRedis: null),
        new("A composite of the lock and a lock of each caller", HoldMs: 10, Wait,
            static async (client, name, wait) => await client.CreateCompositeLock([NewEarlierName(), name]).TryAcquireAsync(wait), OnRedis: null),
        new("Three leases of the semaphore", HoldMs: 100, Wait,
            static async (client, name, wait) => await client.CreateSemaphore(name, 10).TryAcquireAsync(3, wait), OnRedis: null),
        new("The semaphore without waiting", HoldMs: 100, TimeSpan.Zero, TrySemaphoreAsync, TrySemaphoreAsync),
        new("The lock without waiting", HoldMs: 10, TimeSpan.Zero, TryLockAsync, TryLockAsync),
        new("The lock without a timeout, canceled after 1 s", HoldMs: 10, Wait,
            static (client, name, wait) => UntilCanceledAsync(token => client.CreateLock(name).AcquireAsync(token), wait),
            static (redis, name, wait) => UntilCanceledAsync(token => new RedisDistributedLock(name, redis).AcquireAsync(null, token), wait),
            HasTarget: false),
    ];

    private delegate Task<IAsyncDisposable?> Attempt<in TClient>(TClient client, string name, TimeSpan wait);

    public static Command Create()
    {
        Option<double> seconds = CommonOptions.Seconds(5);
        Option<string[]> only = CommonOptions.Only();
        var delay = new Option<double>("--delay") { Description = "Milliseconds to add to each of the members' fsyncs." };
        var noRedis = new Option<bool>("--no-redis") { Description = "Measure only Coordination." };
        var runs = new Option<int>("--runs") { Description = "How often the systems take turns. The medians are reported.", DefaultValueFactory = _ => 1 };
        Option<string?> beside = SdkBuild.BesideOption();
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("rush", "Measure a lock or semaphore that thousands of callers want.")
        {
            seconds, runs, only, delay, noRedis, beside, jit, markdown,
        };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            string[] words = arguments.GetValue(only)!;
            IEnumerable<Row> rows = Rows
                .Where(row => words.Length == 0 || words.Any(word => row.Title.Contains(word, StringComparison.OrdinalIgnoreCase)))
                .Select(row => arguments.GetValue(noRedis) ? row with { OnRedis = null } : row);
            using FsyncDelay? disk = FsyncDelay.For(TimeSpan.FromMilliseconds(arguments.GetValue(delay)));
            using InitEnsemble ensemble = InitEnsemble.Coordination(disk);
            ensemble.AwaitLeader();
            int turns = Math.Max(1, arguments.GetValue(runs));
            Table table = await MeasureAsync(
                ensemble, SdkBuild.CurrentAnd(arguments.GetValue(beside)), [.. rows], turns, TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("rush", $"{(turns == 1 ? "One run" : $"Medians of {turns} runs")} of {arguments.GetValue(seconds)} s.", table);
        });
        return command;
    }

    private static async Task<Table> MeasureAsync(InitEnsemble ensemble, SdkBuild[] sdks, Row[] rows, int runs, TimeSpan duration)
    {
        using ServerProcess redis = PeerServers.Redis(isDurable: false);
        ConnectionMultiplexer[] connections =
            await Task.WhenAll(ensemble.Servers.Select(_ => ConnectionMultiplexer.ConnectAsync(redis.EndPoint.ToString())));
        IDatabase[] databases = Array.ConvertAll(connections, static connection => connection.GetDatabase());
        Dictionary<SdkBuild, IAsyncDisposable[]> clients = sdks.ToDictionary(static sdk => sdk, sdk => ensemble.Servers
            .Select(server => sdk.Bind(Connect)(server.EndPoint.ToString(), ensemble.AuthoritiesFile, ensemble.CertificateFile)).ToArray());
        var table = new Table(
            "Grants per second", "Workload", "System", "30 callers", "3,000 callers", "Kept",
            "Longest call, ms", "Unrelated lock, ms", Table.MetColumn);

        // Warm up with a small rush, which leaves a core free for tiered compilation.
        foreach (SdkBuild sdk in sdks)
        {
            await Task.WhenAll(rows.Select(row => RunAsync(
                clients[sdk], row with { Wait = row.Wait / 2 }, On(sdk, row.Title), On(sdk, PlainLock), Many / 10 / Math.Min(rows.Length, 3), 15 * Wait)));
        }

        foreach (Row row in rows)
        {
            List<Subject> subjects =
            [
                .. sdks.Select(sdk => new Subject(
                    sdk.NameOn(KnownServers.CoordinationName),
                    callers => RunAsync(clients[sdk], row, On(sdk, row.Title), On(sdk, PlainLock), callers, duration))),
            ];
            if (row.OnRedis is { } onRedis)
                subjects.Add(new(redis.Name, callers => RunAsync<IDatabase>(databases, row, onRedis, TryLockAsync, callers, duration)));
            await AddAsync(table, row, subjects, runs);
        }

        foreach (IAsyncDisposable client in clients.Values.SelectMany(static all => all).Concat(connections))
            await client.DisposeAsync();
        return table;
    }

    private static async Task AddAsync(Table table, Row row, List<Subject> subjects, int runs)
    {
        // The order alternates, because the first system of a row also warms up the servers and the thread pool for it.
        List<(Subject Subject, Result Few, Result Many)> results = [];
        for (int run = 0; run < runs; run++)
        {
            foreach (Subject subject in run % 2 == 0 ? subjects : Enumerable.Reverse(subjects))
                results.Add((subject, await subject.RunAsync(Few), await subject.RunAsync(Many)));
        }

        foreach (IGrouping<Subject, (Subject Subject, Result Few, Result Many)> own in results.GroupBy(static result => result.Subject))
        {
            double few = Trials.MedianOf(own.Select(static result => result.Few.PerSecond));
            double many = Trials.MedianOf(own.Select(static result => result.Many.PerSecond));
            double longest = Trials.MedianOf(own.Select(static result => result.Many.LongestMs));
            double unrelated = Trials.MedianOf(own.Select(static result => result.Many.UnrelatedMs));
            bool holds = many / few >= 0.8 && unrelated < 250;
            table.Add(
                row.Title, own.Key.System, Table.Rounded(few), Table.Rounded(many), Table.Percent(many / few),
                Table.Rounded(longest), Table.Rounded(unrelated), !row.HasTarget ? "" : holds ? "yes" : "NO");
        }
    }

    /// <summary>Runs one workload. Grants count from the first timeouts on, and the longest calls from the start.</summary>
    private static async Task<Result> RunAsync<TClient>(
        TClient[] clients, Row row, Attempt<TClient> attempt, Attempt<TClient> unrelated, int callers, TimeSpan duration)
    {
        string name = $"/locks/{Guid.NewGuid():N}";
        TimeSpan from = callers == Few ? RetryPause : Wait;
        GC.Collect();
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

    [SuppressMessage("Performance", "CA1859:Use concrete types when possible", Justification = "Each SDK has its own client type.")]
    private static IAsyncDisposable Connect(string address, string authoritiesFile, string certificateFile) => CoordinationClient.Create(
        address, options => (options.Tls.Enabled, options.Tls.AuthoritiesFile, options.Tls.CertificateFile) = (true, authoritiesFile, certificateFile));

    private static Attempt<IAsyncDisposable> On(SdkBuild sdk, string title) => sdk.Bind(AttemptOf)(title).Invoke;

    private static Func<IAsyncDisposable, string, TimeSpan, Task<IAsyncDisposable?>> AttemptOf(string title)
    {
        Row row = Rows.Single(row => row.Title == title);
        return (client, name, wait) => row.OnSdk((CoordinationClient)client, name, wait);
    }

    private static async Task<IAsyncDisposable?> UntilCanceledAsync<T>(Func<CancellationToken, ValueTask<T>> acquire, TimeSpan wait)
        where T : IAsyncDisposable
    {
        using var request = new CancellationTokenSource(wait);
        try
        {
            return await acquire(request.Token);
        }
        catch (OperationCanceledException) when (request.IsCancellationRequested)
        {
            return null;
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

    /// <summary>Returns a path that a composite lock takes before the busy one.</summary>
    private static string NewEarlierName() => $"/callers/{Guid.NewGuid():N}";

    private static async Task<IAsyncDisposable?> TryNestedAsync(CoordinationClient client, string name, TimeSpan wait)
    {
        // Without await, the release does not add to the time for which the busy lock is held.
        using IDistributedLockHandle outer = await client.CreateLock(NewEarlierName()).AcquireAsync();
        return await client.CreateLock(name).TryAcquireAsync(wait);
    }

    /// <summary>A workload. Its callers start at once or, if it is steady, spread evenly over one timeout.</summary>
    private sealed record Row(
        string Title, int HoldMs, TimeSpan Wait, Attempt<CoordinationClient> OnSdk, Attempt<IDatabase>? OnRedis, bool IsSteady = false,
        bool HasTarget = true);

    private sealed record Subject(string System, Func<int, Task<Result>> RunAsync);

    private sealed record Result(double PerSecond, double LongestMs, double UnrelatedMs);
}
