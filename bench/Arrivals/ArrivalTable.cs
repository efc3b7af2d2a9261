using System.Diagnostics;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Arrivals;

/// <summary>
/// Measures running systems, with a row for each delay. The delays take turns on the same processes, as do systems that are added together,
/// so that neither the servers' warm-up nor the machine's drift favors one.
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
    private ArrivalSubject? _previous;

    /// <summary>Whether to also measure the lower rates that only the chart needs.</summary>
    public bool DrawsChart { get; init; }

    /// <summary>A curve for each search with a lock that is released at once.</summary>
    public IReadOnlyList<ArrivalCurve> Curves => _curves;

    public Table Table { get; } = new(
        "Requests that arrive at a fixed rate", "System", "Added to each fsync, ms", "Call", "Requests/s", "Range", "p50, ms", "p99, ms", "Failed",
        "kB/request", "Client CPU µs/request", "Warm-up, s", "One write, ms")
    {
        ConsoleOnly = rates.Length == 0 ? [] : ["Range"],
    };

    public bool HasFailed { get; private set; }

    public async Task AddAsync(params IReadOnlyList<ArrivalSubject> subjects)
    {
        Dictionary<ArrivalSubject, (TimeSpan Time, double Rate)> warmUps = [];
        foreach (ArrivalSubject subject in subjects)
            warmUps[subject] = await WarmUpAsync(subject.System, subject.Call, LeastWarmUp(subject), subject.Request);

        _previous = subjects[^1];
        Row[] rows = await OnOwnThreadAsync(() => rates.Length == 0 ? Search(subjects, subject => warmUps[subject].Rate) : MeasureRates(subjects));
        foreach (Row row in rows)
        {
            if (row.Search is { } search && row.Subject.Call == RequestCalls.Lock && hold == TimeSpan.Zero)
                _curves.Add(await OnOwnThreadAsync(() => MeasureCurve(row.Subject, row.Delay, search)));
        }

        foreach (ArrivalSubject subject in subjects)
            await ReportAsync(subject, rows.Where(row => row.Subject == subject), warmUps[subject].Time);
    }

    private TimeSpan LeastWarmUp(ArrivalSubject subject) => subject.System == KnownServers.ApacheName ? ApacheWarmUps * warmUp : warmUp;

    private ArrivalRun Measure(ArrivalSubject subject, TimeSpan delay, int rate, bool stopsEarly)
    {
        // One system's cleanup must not count against the next system.
        if (_previous is { CleansUpLater: true } && _previous != subject)
            Thread.Sleep(Cleanup);
        _previous = subject;
        disk?.Set(delay);
        if (rates.Length == 0)
            ArrivalRun.Measure(subject.Request, rate, Cleanup, hold, stopsEarly: true);
        int[] processes = [Environment.ProcessId, .. subject.Servers.Select(static server => server.Id)];
        double[] before = Array.ConvertAll(processes, ProcessUsage.CpuSecondsOf);
        ArrivalRun run = ArrivalRun.Measure(subject.Request, rate, duration, hold, stopsEarly);
        IEnumerable<string> cpu = processes.Select((process, i) => Table.Rounded(ProcessUsage.CpuSecondsOf(process) - before[i]));
        Console.WriteLine($"{subject.System}, {delay.TotalMilliseconds}, {subject.Call}, {rate}/s: p50 {run.P50:0} ms, p99 {run.P99:0} ms, "
            + $"served {run.Throughput:0}/s, CPU seconds of the client and servers {string.Join(' ', cpu)}, {run.Failed} failed. {run.FirstError}");

        // Let the cleanup after an overload end, so that it does not count against the next rate.
        if (!run.Holds && !stopsEarly)
            Thread.Sleep(Cleanup);
        return run;
    }

    private async Task ReportAsync(ArrivalSubject subject, IEnumerable<Row> rows, TimeSpan warmedFor)
    {
        // The write comes last, so that it cannot change the code that a JVM compiled for the measured call. The two share much of that code.
        await WarmUpAsync(subject.System, "one write", LeastWarmUp(subject) / 5, _ => subject.Write());
        foreach ((_, TimeSpan delay, ArrivalRun run, RateSearch? search) in rows)
        {
            disk?.Set(delay);
            TimeSpan oneWrite = await FsyncDelay.ProveAsync(subject.System, delay, subject.Write);
            bool foundNoRate = search is not null && !run.Holds;
            HasFailed |= run.Failed > 0;
            (string rate, string? range) = foundNoRate ? ("none", null) : (Table.Number(run.Rate), search?.Range);
            Table.Add(
                subject.System, $"{delay.TotalMilliseconds}", subject.Call, rate, range ?? "",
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

    private Row[] MeasureRates(IReadOnlyList<ArrivalSubject> subjects) =>
    [
        .. from rate in rates
           from subject in subjects
           from delay in delays
           select new Row(subject, delay, Measure(subject, delay, rate, stopsEarly: false), Search: null),
    ];

    private Row[] Search(IReadOnlyList<ArrivalSubject> subjects, Func<ArrivalSubject, double> warmRate)
    {
        (ArrivalSubject Subject, TimeSpan Delay, RateSearch Search)[] searches =
            [.. from subject in subjects from delay in delays select (subject, delay, new RateSearch(FirstShare * warmRate(subject), repetitions))];
        while (!searches.All(static each => each.Search.IsComplete))
        {
            foreach ((ArrivalSubject subject, TimeSpan delay, RateSearch search) in searches.Where(static each => !each.Search.IsComplete))
                search.Add(Measure(subject, delay, search.Rate, stopsEarly: true));
        }

        return Array.ConvertAll(searches, static each => new Row(each.Subject, each.Delay, each.Search.Median, each.Search));
    }

    private ArrivalCurve MeasureCurve(ArrivalSubject subject, TimeSpan delay, RateSearch search)
    {
        int highest = search.Median.Holds ? search.Median.Rate : 0;
        List<ArrivalRun> added = [];
        if (delay == TimeSpan.Zero && RedisComparison.RateFor(subject.System, highest, _curves) is { } compared)
        {
            for (int i = 0; i < repetitions; i++)
                added.Add(Measure(subject, delay, compared, stopsEarly: false));
        }

        foreach (int rate in LowerShares.Select(share => RateSearch.Round(share * highest)))
        {
            bool hasNeighbor = search.Runs.Concat(added).Any(run => Math.Abs(run.Rate - rate) <= rate / 4);
            if (DrawsChart && !hasNeighbor)
                added.Add(Measure(subject, delay, rate, stopsEarly: false));
        }

        HasFailed |= added.Exists(run => run.Failed > 0 && run.Rate <= highest);

        // The comparison needs a true p99, so its runs replace those that the search made at the same rate.
        IEnumerable<ArrivalRun> reused = search.Runs.Where(run => !added.Exists(other => other.Rate == run.Rate));
        return new(subject.System, subject.Servers.Count, (int)delay.TotalMilliseconds, highest, ArrivalCurve.MediansOf(reused.Concat(added)));
    }

    private sealed record Row(ArrivalSubject Subject, TimeSpan Delay, ArrivalRun Run, RateSearch? Search);
}
