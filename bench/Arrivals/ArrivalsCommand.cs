using System.CommandLine;
using System.Diagnostics;
using Coordination.Bench.Etcd;
using Coordination.Bench.Load;
using Coordination.Bench.Locks;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Microsoft.Extensions.DependencyInjection;
using StackExchange.Redis;

namespace Coordination.Bench.Arrivals;

/// <summary>
/// <c>arrivals</c>: finds the highest rate at which one application's requests can arrive with a p99 under 100 ms and no failure. With
/// <c>--rates</c> it measures those rates instead, and the exit code is 1 if a request fails.
/// </summary>
internal sealed class ArrivalsCommand(
    SdkBuild[] sdks, string[] calls, int[] rates, int instances, TimeSpan duration, TimeSpan warmUp, TimeSpan hold, TimeSpan? timeout)
{
    private const int FirstRate = 2000;
    private const int LowestRate = 30;

    /// <summary>Three JVMs on a small machine need this many times as long to compile their code.</summary>
    private const int ApacheWarmUps = 6;

    /// <summary>The search ends when the lowest rate that failed is at most this multiple of the highest rate that held.</summary>
    private const double Precision = 1.05;

    private static readonly string[] Systems = ["coordination", "apache", "etcd", "one-server", "redis"];

    private readonly Table _table = new(
        "Requests that arrive at a fixed rate", "System", "Added to each fsync, ms", "Call", "Requests/s", "p50, ms", "p99, ms", "Failed",
        "kB/request", "Client CPU µs/request", "Warm-up, s", "One write, ms");

    private bool _hasFailed;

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
        var instances = new Option<int>("--instances") { Description = "The SDK clients that share the requests.", DefaultValueFactory = _ => 1 };
        var hold = new Option<uint>("--hold") { Description = "Milliseconds for which a request keeps its lock or lease." };
        var timeout = new Option<uint?>("--timeout") { Description = "Milliseconds for which the SDK waits for a lock or lease. The default is no limit." };
        Option<string?> beside = SdkBuild.BesideOption();
        Option<double> seconds = CommonOptions.Seconds(8);
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("arrivals", "Measure requests that arrive at a fixed rate, on fast and slow disks.")
        {
            systems, calls, delays, rates, instances, hold, timeout, beside, warmUp, seconds, jit, markdown,
        };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            var run = new ArrivalsCommand(
                SdkBuild.CurrentAnd(arguments.GetValue(beside)), arguments.GetValue(calls)!, arguments.GetValue(rates)!, arguments.GetValue(instances),
                TimeSpan.FromSeconds(arguments.GetValue(seconds)), TimeSpan.FromSeconds(arguments.GetValue(warmUp)),
                TimeSpan.FromMilliseconds(arguments.GetValue(hold)), arguments.GetValue(timeout) is { } limit ? TimeSpan.FromMilliseconds(limit) : null);
            foreach (TimeSpan delay in arguments.GetValue(delays)!.Select(static delay => TimeSpan.FromMilliseconds(delay)))
            {
                foreach (string system in arguments.GetValue(systems)!)
                    await run.MeasureSystemAsync(system, delay);
            }

            run._table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace(run.Section, $"Each rate ran for {arguments.GetValue(seconds)} s.", run._table);
            return run._hasFailed ? 1 : 0;
        });
        return command;
    }

    private static Option<T[]> ListOption<T>(string name, string description, params T[] defaults) =>
        new(name) { Description = description, AllowMultipleArgumentsPerToken = true, DefaultValueFactory = _ => defaults };

    /// <summary>
    /// Doubles or halves the rate, and then bisects. It ends by trying the lowest failed rate again, and continues if that holds now, so that
    /// neither a stall of the machine nor a server that was still warming up decides the result.
    /// </summary>
    private static ArrivalRun Search(Func<int, ArrivalRun> measure)
    {
        ArrivalRun? held = null;
        Stack<int> failed = [];
        (int rate, bool isRetry) = (FirstRate, false);
        while (true)
        {
            ArrivalRun run = measure(rate);
            if (run.Holds)
                held = run;
            else if (isRetry || rate <= LowestRate)
                return held ?? run;
            else
                failed.Push(rate);

            int lower = held?.Rate ?? 0;
            isRetry = failed.TryPeek(out int upper) && upper <= lower * Precision;
            if (isRetry)
                rate = failed.Pop();
            else
                rate = failed.Count == 0 ? 2 * rate : (lower + upper) / 2;
        }
    }

    private static Task<TimeSpan> WarmUpAsync(string name, TimeSpan least, int callers, Func<long, Task> request)
    {
        long id = 0;
        return WarmUp.RunAsync(name, least, async step =>
        {
            (long first, Stopwatch clock) = (id, Stopwatch.StartNew());
            await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
            {
                while (clock.Elapsed < step)
                    await Task.Run(() => request(Interlocked.Decrement(ref id)), CancellationToken.None);
            }));
            return (first - id) / clock.Elapsed.TotalSeconds;
        });
    }

    private Task MeasureSystemAsync(string system, TimeSpan delay) => system switch
    {
        "redis" => MeasureRedisAsync(delay),
        "etcd" => MeasureEtcdAsync(delay),
        "apache" => MeasureSdkAsync(KnownServers.ApacheName, EnsembleProcesses.Size, delay),
        "one-server" => MeasureSdkAsync($"{KnownServers.CoordinationName}, one server", size: 1, delay),
        _ => MeasureSdkAsync(KnownServers.CoordinationName, EnsembleProcesses.Size, delay),
    };

    private async Task MeasureEtcdAsync(TimeSpan delay)
    {
        using var cluster = new EtcdCluster(EnsembleProcesses.Size, usesTls: true, delay);
        using EtcdLockClient client = cluster.Connect();
        long lease = await client.GrantLeaseAsync();
        await MeasureAsync(
            $"etcd {cluster.Version}", delay, RequestCalls.Lock, cluster.Servers,
            id => client.HoldAsync($"orders/{id}", lease, hold), () => client.PutAsync("write", RequestCalls.Data));
    }

    private async Task MeasureRedisAsync(TimeSpan delay)
    {
        using LockSystem redis = LockSystem.Redis(isDurable: true, delay);
        LockClient client = redis.Connect();
        await using ConnectionMultiplexer writer = await ConnectionMultiplexer.ConnectAsync(redis.Server.EndPoint.ToString());
        await MeasureAsync(
            redis.Server.Name, delay, RequestCalls.Lock, [redis.Server],
            id => RequestCalls.HoldAsync(client.AcquireAsync($"orders/{id}"), hold), () => writer.GetDatabase().StringSetAsync("write", RequestCalls.Data));
        client.Close();
    }

    private async Task MeasureSdkAsync(string system, int size, TimeSpan delay)
    {
        bool isApache = system == KnownServers.ApacheName;
        using InitEnsemble ensemble = isApache ? InitEnsemble.Apache(delay) : InitEnsemble.Coordination(delay, size);
        ServerProcess leader = ensemble.AwaitLeader();
        ServerProcess[] followersFirst = [.. ensemble.Servers.OrderBy(server => server == leader)];
        foreach (string call in calls)
        {
            foreach (SdkBuild sdk in sdks.Where(sdk => sdk.IsCurrent || !isApache))
                await MeasureCallAsync(call, sdk);
        }

        async Task MeasureCallAsync(string call, SdkBuild sdk)
        {
            ServiceProvider[] applications = [.. Enumerable.Range(0, instances).Select(i => sdk.Bind(RequestCalls.Connect)(
                followersFirst[i % followersFirst.Length].EndPoint.ToString(), ensemble.AuthoritiesFile, ensemble.CertificateFile))];
            try
            {
                Func<long, Task>[] requests =
                    await Task.WhenAll(applications.Select(application => sdk.Bind(RequestCalls.PrepareAsync)(call, application, hold, timeout)));
                Func<long, Task> write = await sdk.Bind(RequestCalls.PrepareAsync)("write", applications[0], hold, timeout);
                await sdk.Bind(RequestCalls.LeadAsync)(applications[0], () => MeasureAsync(
                    sdk.NameOn(system), delay, call, ensemble.Servers, id => requests[Math.Abs(id) % instances](id), () => write(0)));
            }
            finally
            {
                await Task.WhenAll(applications.Select(static application => application.DisposeAsync().AsTask()));
            }
        }
    }

    private async Task MeasureAsync(
        string system, TimeSpan delay, string call, IReadOnlyList<ServerProcess> servers, Func<long, Task> request, Func<Task> write)
    {
        string[] row = [system, $"{delay.TotalMilliseconds}", call];
        TimeSpan least = system == KnownServers.ApacheName ? ApacheWarmUps * warmUp : warmUp;

        // With few callers, a slow disk levels the rate while the code is still being compiled. Many would overload the calls that share a name.
        TimeSpan warmedFor = await WarmUpAsync(string.Join(", ", row), least, callers: call == RequestCalls.Lock ? 512 : 64, request);
        TimeSpan oneWrite = await FsyncDelay.ProveAsync(system, delay, write);

        int[] processes = [Environment.ProcessId, .. servers.Select(static server => server.Id)];
        ArrivalRun Measure(int rate)
        {
            double[] before = Array.ConvertAll(processes, ProcessUsage.CpuSecondsOf);
            ArrivalRun run = ArrivalRun.Measure(request, rate, duration, hold, stopsEarly: rates.Length == 0);
            IEnumerable<string> cpu = processes.Select((process, i) => Table.Rounded(ProcessUsage.CpuSecondsOf(process) - before[i]));
            Console.WriteLine($"{string.Join(", ", row)}, {rate}/s: p50 {run.P50:0} ms, p99 {run.P99:0} ms, served {run.Throughput:0}/s, "
                + $"CPU seconds of the client and servers {string.Join(' ', cpu)}, {run.Failed} failed. {run.FirstError}");

            // Let the cleanup after an overload end, so that it does not count against the next rate.
            if (!run.Holds)
                Thread.Sleep(1500);
            return run;
        }

        // The arrivals have a thread of their own, so that they take none from the requests.
        ArrivalRun[] runs = await Task.Factory.StartNew(
            () => rates.Length == 0 ? [Search(Measure)] : Array.ConvertAll(rates, Measure),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        foreach (ArrivalRun run in runs)
        {
            _hasFailed |= run.Failed > 0;
            _table.Add(
            [
                .. row, Table.Number(run.Rate), Table.Rounded(run.P50), Table.Rounded(run.P99), $"{run.Failed}",
                Table.Rounded(run.Allocated), Table.Rounded(run.Cpu.TotalMicroseconds),
                Table.Rounded(warmedFor.TotalSeconds), Table.Rounded(oneWrite.TotalMilliseconds),
            ]);
        }
    }
}
