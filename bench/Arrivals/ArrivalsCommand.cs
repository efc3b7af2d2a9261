using System.CommandLine;
using Coordination.Bench.Etcd;
using Coordination.Bench.Locks;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Microsoft.Extensions.DependencyInjection;
using StackExchange.Redis;

namespace Coordination.Bench.Arrivals;

/// <summary>
/// <c>arrivals</c>: finds the highest rate at which one application's requests can arrive with a p99 under 100 ms and no failure. With
/// <c>--rates</c> it measures those rates instead. The exit code is 1 if a request fails at a reported rate.
/// </summary>
internal sealed class ArrivalsCommand(ArrivalTable results, FsyncDelay? disk, SdkBuild[] sdks, string[] calls, int instances, TimeSpan hold, TimeSpan? timeout)
{
    /// <summary>Redis reads little from each connection between two fsyncs, so one connection limits it on a slow disk.</summary>
    private const int RedisPool = 8;

    /// <summary>Redis comes before the plain server, which also runs at a rate that depends on Redis's.</summary>
    private static readonly string[] Systems = ["coordination", "apache", "etcd", "one-server", "redis", "plain"];

    /// <summary>The program of the plain server for a released SDK, or null for the current build.</summary>
    private string? ReleasedServer { get; init; }

    /// <summary>The table of the manual that this run replaces.</summary>
    private string Section => calls switch
    {
        _ when hold > TimeSpan.Zero => "arrival-holds",
        [RequestCalls.Lock] => "arrivals",
        ["one-semaphore"] => "arrival-semaphore",
        _ => "arrival-calls",
    };

    public static Command Create()
    {
        Option<string[]> systems = ListOption("--systems", "The servers to measure.", Systems).AcceptOnlyFromAmong(Systems);
        Option<string[]> calls = ListOption("--calls", "What each request does. Redis and etcd run only the lock.", RequestCalls.Lock)
            .AcceptOnlyFromAmong(RequestCalls.Names);
        Option<int[]> delays = ListOption("--delays", "Milliseconds to add to each fsync.", 0, 5);
        Option<int[]> rates = ListOption<int>("--rates", "Requests per second. Without it, the command searches for the highest rate.");
        var warmUp = new Option<double>("--warm-up") { Description = "The shortest warm-up of each call, in seconds.", DefaultValueFactory = _ => 10 };
        var instances = new Option<int>("--instances") { Description = "The SDK or Redis clients that share the requests.", DefaultValueFactory = _ => 1 };
        var hold = new Option<uint>("--hold") { Description = "Milliseconds for which a request keeps its lock or lease." };
        var timeout = new Option<uint?>("--timeout") { Description = "Milliseconds for which the SDK waits for a lock or lease. The default is no limit." };
        var runs = new Option<int>("--runs") { Description = "How often the search finds the highest rate. The median is reported.", DefaultValueFactory = _ => 5 };
        Option<string?> beside = SdkBuild.BesideOption();
        Option<string?> besideServer = SdkBuild.BesideServerOption();
        Option<double> seconds = CommonOptions.Seconds(8);
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("arrivals", "Measure requests that arrive at a fixed rate, on fast and slow disks.")
        {
            systems, calls, delays, rates, runs, instances, hold, timeout, beside, besideServer, warmUp, seconds, jit, markdown,
        };
        command.Add(DrawCommand.Create());
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            TimeSpan[] added = Array.ConvertAll(arguments.GetValue(delays)!, static delay => TimeSpan.FromMilliseconds(delay));
            TimeSpan held = TimeSpan.FromMilliseconds(arguments.GetValue(hold));
            using FsyncDelay? slowDisk = FsyncDelay.For(added);
            var table = new ArrivalTable(
                slowDisk, added, arguments.GetValue(rates)!, Math.Max(1, arguments.GetValue(runs)),
                TimeSpan.FromSeconds(arguments.GetValue(seconds)), TimeSpan.FromSeconds(arguments.GetValue(warmUp)), held)
            {
                DrawsChart = arguments.GetValue(markdown),
            };
            var run = new ArrivalsCommand(
                table, slowDisk, SdkBuild.CurrentAnd(arguments.GetValue(beside)), arguments.GetValue(calls)!, arguments.GetValue(instances),
                held, arguments.GetValue(timeout) is { } limit ? TimeSpan.FromMilliseconds(limit) : null)
            {
                ReleasedServer = arguments.GetValue(besideServer),
            };
            foreach (string call in arguments.GetValue(calls)!)
                await run.MeasureAsync(call, [.. Systems.Intersect(arguments.GetValue(systems)!, StringComparer.Ordinal)], connected: []);

            table.Table.Show();
            RedisComparison.Show(table.Curves);
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace(run.Section, $"Each rate ran for {arguments.GetValue(seconds)} s.", table.Table);
            if (arguments.GetValue(markdown) && run.Section == "arrivals" && table.Curves.Count > 0)
                DrawCommand.Publish(table.Curves);
            return table.HasFailed ? 1 : 0;
        });
        return command;
    }

    private static Option<T[]> ListOption<T>(string name, string description, params T[] defaults) =>
        new(name) { Description = description, AllowMultipleArgumentsPerToken = true, DefaultValueFactory = _ => defaults };

    /// <summary>Starts each system, and then measures them in turns with those that are already connected.</summary>
    private Task MeasureAsync(string call, string[] systems, ArrivalSubject[] connected)
    {
        if (systems is not [var system, .. var others])
            return connected.Length == 0 ? Task.CompletedTask : results.AddAsync(connected);

        Func<ArrivalSubject[], Task> use = subjects => MeasureAsync(call, others, [.. connected, .. subjects]);
        return system switch
        {
            "redis" or "etcd" when call != RequestCalls.Lock => use([]),
            "redis" => WithRedisAsync(use),
            "etcd" => WithEtcdAsync(use),
            "plain" => WithPlainAsync(call, use),
            "apache" => WithTlsAsync(call, KnownServers.ApacheName, EnsembleProcesses.Size, use),
            "one-server" => WithTlsAsync(call, $"{KnownServers.CoordinationName}, one server, TLS", size: 1, use),
            _ => WithTlsAsync(call, KnownServers.CoordinationName, EnsembleProcesses.Size, use),
        };
    }

    private async Task WithEtcdAsync(Func<ArrivalSubject[], Task> use)
    {
        using var cluster = new EtcdCluster(EnsembleProcesses.Size, usesTls: true, disk);
        using EtcdLockClient client = cluster.Connect();
        long lease = await client.GrantLeaseAsync();
        await use([new ArrivalSubject(
            $"etcd {cluster.Version}", RequestCalls.Lock, cluster.Servers,
            id => client.HoldAsync($"orders/{id}", lease, hold), () => client.PutAsync("write", RequestCalls.Data))]);
    }

    private async Task WithRedisAsync(Func<ArrivalSubject[], Task> use)
    {
        using LockSystem redis = LockSystem.Redis(isDurable: true, disk);
        await using ConnectionMultiplexer writer = await ConnectionMultiplexer.ConnectAsync(redis.Server.EndPoint.ToString());
        LockClient[][] pools = [Connect(instances), Connect(RedisPool * instances)];
        await use(Array.ConvertAll(pools, clients => new ArrivalSubject(
            clients.Length == 1 ? redis.Server.Name : $"{redis.Server.Name}, {clients.Length} connections", RequestCalls.Lock, [redis.Server],
            id => RequestCalls.HoldAsync(clients[Math.Abs(id) % clients.Length].AcquireAsync($"orders/{id}"), hold),
            () => writer.GetDatabase().StringSetAsync("write", RequestCalls.Data))));
        foreach (LockClient client in pools.SelectMany(static clients => clients))
            client.Close();

        LockClient[] Connect(int connections) => [.. Enumerable.Range(0, connections).Select(_ => redis.Connect())];
    }

    private async Task WithPlainAsync(string call, Func<ArrivalSubject[], Task> use)
    {
        using ServerProcess server = KnownServers.Coordination(RedisComparison.PlainName, [], fsyncDelay: disk);
        using ServerProcess? released = ReleasedServer is null ? null : KnownServers.Standalone(server.Name, ReleasedServer, disk);
        await WithSdksAsync(call, Array.ConvertAll(sdks, sdk => new Target(server.Name, sdk, [sdk.IsCurrent ? server : released ?? server])), use);
    }

    private async Task WithTlsAsync(string call, string system, int size, Func<ArrivalSubject[], Task> use)
    {
        using InitEnsemble ensemble = system == KnownServers.ApacheName ? InitEnsemble.Apache(disk) : InitEnsemble.Coordination(disk, size);
        ServerProcess leader = ensemble.AwaitLeader();
        ServerProcess[] servers = [.. ensemble.Servers.OrderBy(server => server == leader)];
        Target[] targets =
        [
            .. from sdk in sdks
               where sdk.IsCurrent || system != KnownServers.ApacheName
               select new Target(system, sdk, servers, ensemble.AuthoritiesFile, ensemble.CertificateFile),
        ];
        await WithSdksAsync(call, targets, use);
    }

    private async Task WithSdksAsync(string call, Target[] targets, Func<ArrivalSubject[], Task> use)
    {
        if (targets is not [var (system, sdk, servers, authoritiesFile, certificateFile), .. var others])
        {
            await use([]);
            return;
        }

        ServiceProvider[] applications = [.. Enumerable.Range(0, instances).Select(i => sdk.Bind(RequestCalls.Connect)(
            servers[i % servers.Length].EndPoint.ToString(), authoritiesFile, certificateFile))];
        try
        {
            Func<long, Task>[] requests =
                await Task.WhenAll(applications.Select(application => sdk.Bind(RequestCalls.PrepareAsync)(call, application, hold, timeout)));
            Func<long, Task> write = await sdk.Bind(RequestCalls.PrepareAsync)("write", applications[0], hold, timeout);
            var subject = new ArrivalSubject(sdk.NameOn(system), call, servers, id => requests[Math.Abs(id) % instances](id), () => write(0))
            {
                CleansUpLater = true,
            };
            await sdk.Bind(RequestCalls.LeadAsync)(
                applications[0], sdk.IsCurrent ? "/leader" : "/released-leader", () => WithSdksAsync(call, others, rest => use([subject, .. rest])));
        }
        finally
        {
            await Task.WhenAll(applications.Select(static application => application.DisposeAsync().AsTask()));
        }
    }

    /// <summary>An SDK and the servers that it uses, in plain text if the files are null.</summary>
    private sealed record Target(
        string System, SdkBuild Sdk, ServerProcess[] FollowersFirst, string? AuthoritiesFile = null, string? CertificateFile = null);
}
