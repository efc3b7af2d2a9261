using System.Diagnostics;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Arrivals;

/// <summary>
/// Measures running systems, with a row for each delay. The delays take turns on the same processes, so that neither the servers' warm-up
/// nor the machine's drift favors one.
/// </summary>
/// <param name="rates">The rates to measure, or none to search for the highest rate.</param>
internal sealed class ArrivalTable(FsyncDelay? disk, TimeSpan[] delays, int[] rates, int repetitions, TimeSpan duration, TimeSpan warmUp, TimeSpan hold)
{
    /// <summary>Three JVMs on a small machine need this many times as long to compile their code.</summary>
    private const int ApacheWarmUps = 9;

    /// <summary>The search starts at this share of the warm-up's rate, which had no limit on latency.</summary>
    private const double FirstShare = 0.6;

    /// <summary>The SDK deletes a lock's parent within this time. A lead-in gives each run of a search its own share of that work.</summary>
    private static readonly TimeSpan Cleanup = TimeSpan.FromSeconds(1.5);

    /// <summary>A curve also needs these shares of the highest rate, because the search stays near the limit.</summary>
    private static readonly double[] LowerShares = [0.6, 1 / 3.0, 0.1];

    private readonly List<ArrivalCurve> _curves = [];

    private delegate ArrivalRun Measurement(TimeSpan delay, int rate, bool stopsEarly);

    /// <summary>A curve for each search with a lock that is released at once.</summary>
    public IReadOnlyList<ArrivalCurve> Curves => _curves;

    public Table Table { get; } = new(
        "Requests that arrive at a fixed rate", "System", "Added to each fsync, ms", "Call", "Requests/s", "Range", "p50, ms", "p99, ms", "Failed",
        "kB/request", "Client CPU µs/request", "Warm-up, s", "One write, ms")
    {
        ConsoleOnly = rates.Length == 0 ? [] : ["Range"],
    };

    public bool HasFailed { get; private set; }

    public async Task AddAsync(string system, string call, IReadOnlyList<ServerProcess> servers, Func<long, Task> request, Func<Task> write)
    {
        TimeSpan least = system == KnownServers.ApacheName ? ApacheWarmUps * warmUp : warmUp;
        (TimeSpan warmedFor, double warmRate) = await WarmUpAsync(system, call, least, request);
        int[] processes = [Environment.ProcessId, .. servers.Select(static server => server.Id)];
        ArrivalRun Measure(TimeSpan delay, int rate, bool stopsEarly)
        {
            disk?.Set(delay);
            if (rates.Length == 0)
                ArrivalRun.Measure(request, rate, Cleanup, hold, stopsEarly: true);
            double[] before = Array.ConvertAll(processes, ProcessUsage.CpuSecondsOf);
            ArrivalRun run = ArrivalRun.Measure(request, rate, duration, hold, stopsEarly);
            IEnumerable<string> cpu = processes.Select((process, i) => Table.Rounded(ProcessUsage.CpuSecondsOf(process) - before[i]));
            Console.WriteLine($"{system}, {delay.TotalMilliseconds}, {call}, {rate}/s: p50 {run.P50:0} ms, p99 {run.P99:0} ms, "
                + $"served {run.Throughput:0}/s, CPU seconds of the client and servers {string.Join(' ', cpu)}, {run.Failed} failed. {run.FirstError}");

            // Let the cleanup after an overload end, so that it does not count against the next rate.
            if (!run.Holds && !stopsEarly)
                Thread.Sleep(Cleanup);
            return run;
        }

        Row[] rows = await OnOwnThreadAsync(() => rates.Length == 0 ? Search(FirstShare * warmRate, Measure) : MeasureRates(Measure));
        foreach (Row row in rows)
        {
            if (row.Search is { } search && call == RequestCalls.Lock && hold == TimeSpan.Zero)
                _curves.Add(await OnOwnThreadAsync(() => MeasureCurve(system, servers.Count, row.Delay, search, Measure)));
        }

        // The write comes last, so that it cannot change the code that a JVM compiled for the measured call. The two share much of that code.
        await WarmUpAsync(system, "one write", least / 5, _ => write());
        foreach ((TimeSpan delay, ArrivalRun run, RateSearch? search) in rows)
        {
            disk?.Set(delay);
            TimeSpan oneWrite = await FsyncDelay.ProveAsync(system, delay, write);
            bool foundNoRate = search is not null && !run.Holds;
            HasFailed |= run.Failed > 0;
            (string rate, string? range) = foundNoRate ? ("none", null) : (Table.Number(run.Rate), search?.Range);
            Table.Add(
                system, $"{delay.TotalMilliseconds}", call, rate, range ?? "",
                Table.Rounded(run.P50), Table.Rounded(run.P99), $"{search?.Failed ?? run.Failed}",
                Table.Rounded(run.Allocated), Table.Rounded(run.Cpu.TotalMicroseconds),
                Table.Rounded(warmedFor.TotalSeconds), Table.Rounded(oneWrite.TotalMilliseconds));
        }
    }

    /// <summary>The arrivals have a thread of their own, so that they take none from the requests.</summary>
    private static Task<T> OnOwnThreadAsync<T>(Func<T> measure) =>
        Task.Factory.StartNew(measure, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<(TimeSpan Time, double Rate)> WarmUpAsync(string system, string call, TimeSpan least, Func<long, Task> request)
    {
        disk?.Set(delays.Min());

        // With few callers, a slow disk levels the rate while the code is still being compiled. Many would overload the calls that share a name.
        int callers = call == RequestCalls.Lock ? 512 : 64;
        (long id, double rate) = (0, 0);
        TimeSpan time = await WarmUp.RunAsync($"{system}, {call}", least, async step =>
        {
            (long first, Stopwatch clock) = (id, Stopwatch.StartNew());
            await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
            {
                while (clock.Elapsed < step)
                    await Task.Run(() => request(Interlocked.Decrement(ref id)), CancellationToken.None);
            }));
            return rate = (first - id) / clock.Elapsed.TotalSeconds;
        });
        return (time, rate);
    }

    private Row[] MeasureRates(Measurement measure) =>
        [.. from rate in rates from delay in delays select new Row(delay, measure(delay, rate, stopsEarly: false), Search: null)];

    private Row[] Search(double firstRate, Measurement measure)
    {
        RateSearch[] searches = Array.ConvertAll(delays, _ => new RateSearch(firstRate, repetitions));
        while (!searches.All(static search => search.IsComplete))
        {
            foreach ((TimeSpan delay, RateSearch search) in delays.Zip(searches).Where(static pair => !pair.Second.IsComplete))
                search.Add(measure(delay, search.Rate, stopsEarly: true));
        }

        return [.. delays.Zip(searches, static (delay, search) => new Row(delay, search.Median, search))];
    }

    private ArrivalCurve MeasureCurve(string system, int servers, TimeSpan delay, RateSearch search, Measurement measure)
    {
        int highest = search.Median.Holds ? search.Median.Rate : 0;
        List<ArrivalRun> added = [];
        if (delay == TimeSpan.Zero && RedisComparison.RateFor(system, highest, _curves) is { } compared)
        {
            for (int i = 0; i < repetitions; i++)
                added.Add(measure(delay, compared, stopsEarly: false));
        }

        foreach (int rate in LowerShares.Select(share => RateSearch.Round(share * highest)))
        {
            bool hasNeighbor = search.Runs.Concat(added).Any(run => Math.Abs(run.Rate - rate) <= rate / 4);
            if (!hasNeighbor)
                added.Add(measure(delay, rate, stopsEarly: false));
        }

        HasFailed |= added.Exists(run => run.Failed > 0 && run.Rate <= highest);

        // The comparison needs a true p99, so its runs replace those that the search made at the same rate.
        IEnumerable<ArrivalRun> reused = search.Runs.Where(run => !added.Exists(other => other.Rate == run.Rate));
        return new ArrivalCurve(system, servers, (int)delay.TotalMilliseconds, highest, ArrivalCurve.MediansOf(reused.Concat(added)));
    }

    private sealed record Row(TimeSpan Delay, ArrivalRun Run, RateSearch? Search);
}
