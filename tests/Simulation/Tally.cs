using System.Diagnostics;
using System.Globalization;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation;

/// <summary>The totals of a batch of runs.</summary>
internal sealed class Tally
{
    // One run out of this many is repeated to check determinism.
    private const int Sampled = 50;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, int> _faults = new(StringComparer.Ordinal);
    private readonly List<(double Ticks, ulong Seed)> _outages = [];
    private (int Count, ulong Seed) _searches;

    public long Runs { get; private set; }

    public long Steps { get; private set; }

    /// <summary>The total virtual time, in microseconds.</summary>
    public long Time { get; private set; }

    public double Hours => Time / 3.6e9;

    public long Commits { get; private set; }

    public long Leaders { get; private set; }

    public TimeSpan Elapsed { get; private set; }

    public Probes Probes { get; } = new();

    /// <summary>
    /// A summary of how long recovery took after the faults ended. The unit is ticks, because most of that time is spent in timeouts that
    /// are measured in ticks.
    /// </summary>
    public string Recovery
    {
        get
        {
            if (_outages.Count == 0)
                return "no run needed a new leader after healing";
            _outages.Sort();
            double usual = _outages[((99 * _outages.Count) - 1) / 100].Ticks;
            (double max, ulong seed) = _outages[^1];
            return string.Create(
                CultureInfo.InvariantCulture,
                $"{_outages.Count} runs needed a new leader after healing: first commit within {usual:F1} ticks at the 99th percentile, "
                + $"{max:F1} at most (seed {seed}); a server entered at most {_searches.Count} elections (seed {_searches.Seed})");
        }
    }

    public SortedDictionary<ulong, string> Failures { get; } = [];

    /// <summary>The outcomes of the sampled and the failed runs, which a second process must reproduce.</summary>
    public SortedDictionary<ulong, string> Kept { get; } = [];

    /// <summary>Runs an inclusive range of seeds on all cores. No run starts after the optional time limit.</summary>
    /// <param name="until">Ends the batch as soon as it has this coverage.</param>
    public static Tally Run(ulong first, ulong last, TimeSpan? limit, CoverageThreshold? until = null)
    {
        Tally tally = new();
        long start = Stopwatch.GetTimestamp();
        long next = (long)first - 1;
        Thread[] threads = [.. Enumerable.Range(0, Environment.ProcessorCount).Select(_ => new Thread(Work) { IsBackground = true })];
        foreach (Thread thread in threads)
            thread.Start();
        foreach (Thread thread in threads)
            thread.Join();
        tally.Elapsed = Stopwatch.GetElapsedTime(start);
        return tally;

        void Work()
        {
            while ((ulong)Interlocked.Increment(ref next) is var seed && seed <= last)
            {
                if (limit is { } max && Stopwatch.GetElapsedTime(start) > max)
                    return;
                tally.Add(new SimulationRun(seed).Run(), isSample: (seed - first) % Sampled == 0);
                if (until is not null && tally.Meets(until))
                    return;
            }
        }
    }

    /// <summary>The expected probes that fewer than <paramref name="runs"/> runs have hit. Larger batches expect more probes.</summary>
    public IEnumerable<string> ProbesHitByFewerThan(int runs) =>
        (Runs < 1000 ? CoverageProbes.Common : CoverageProbes.Common.Concat(CoverageProbes.Seldom)).Where(name => Probes.RunsWith(name) < runs);

    public void Print(TextWriter output)
    {
        foreach ((string name, long count) in Probes.Hits.OrderBy(static hit => hit.Key, StringComparer.Ordinal))
            output.WriteLine($"  probe {name}: {count} in {Probes.RunsWith(name)} runs");
        foreach (string name in CoverageProbes.Common.Concat(CoverageProbes.Seldom).Concat(CoverageProbes.Rare).Except(Probes.Hits.Keys))
            output.WriteLine($"  probe {name}: never");
        foreach ((string name, int count) in _faults)
            output.WriteLine($"  fault {name}: {count}");
        foreach ((ulong seed, string what) in Failures)
            output.WriteLine($"  FAILED {seed}: {what}");
        output.WriteLine(Recovery);
        output.WriteLine(this);
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Runs} runs, {Failures.Count} failed, {Steps} steps, {Hours:F2} cluster-hours, {Commits} commits, {Leaders} leaders, "
        + $"{Probes.Hits.Count} probes, in {Elapsed.TotalSeconds:F1} s");

    private bool Meets(CoverageThreshold threshold)
    {
        lock (_gate)
            return threshold.IsMetBy(this);
    }

    private void Add(RunResult result, bool isSample)
    {
        lock (_gate)
        {
            Runs++;
            if (isSample || result.Failure is not null)
                Kept[result.Seed] = result.Outcome;
            Steps += result.Cluster.Steps;
            Time += result.Cluster.Now;
            Commits += result.Cluster.Commits;
            Leaders += result.Cluster.Rules.Leaders;
            Probes.Add(result.Cluster.Probes);
            if (result.Cluster.Rules.Recovery.Outage is { } outage)
                _outages.Add((outage / 1000.0 / result.Cluster.Plan.Tick, result.Seed));
            if (result.Cluster.Rules.Recovery.Searches > _searches.Count)
                _searches = (result.Cluster.Rules.Recovery.Searches, result.Seed);
            foreach ((string name, int count) in result.Cluster.Faults.Counts)
                _faults[name] = _faults.GetValueOrDefault(name) + count;
            if (Runs % 1000 == 0)
                Console.Error.WriteLine($"{Runs} runs, {Failures.Count} failed, the last seed is {result.Seed}");
            if (result.Failure is { } failure)
            {
                Failures[result.Seed] = failure.Message.Split('\n')[0];
                Console.Error.WriteLine($"seed {result.Seed} failed: {Failures[result.Seed]}");
            }
        }
    }
}
