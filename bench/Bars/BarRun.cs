using System.Globalization;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Bars;

/// <summary>The settings of the <c>bars</c> command.</summary>
/// <param name="Runs">Number of runs. The median is reported.</param>
/// <param name="Duration">The duration of one sample.</param>
/// <param name="WarmUp">The warm-up time for each workload and server.</param>
/// <param name="Only">Names, or parts of names, of the workloads to measure. Empty for all.</param>
/// <param name="WithMemory">Whether startup, snapshots and memory are measured too.</param>
internal sealed record BarSettings(int Runs, TimeSpan Duration, TimeSpan WarmUp, IReadOnlyList<string> Only, bool WithMemory)
{
    public bool Wants(string name) =>
        Only.Count == 0 || Only.Any(part => name.Contains(part, StringComparison.OrdinalIgnoreCase));
}

/// <summary>Runs every workload on each server in turn, and compares the medians with the targets.</summary>
internal sealed class BarRun(BarSettings settings)
{
    private readonly Dictionary<(string Server, string Work), Samples> _samples = [];

    public IReadOnlyList<BarRow> Measure()
    {
        BarWork[] works = [.. BarCatalogue.Works.Where(work => settings.Wants(work.Name))];
        if (works.Length == 0)
            return [];

        List<BarTarget> targets = [];
        try
        {
            Start(targets, works);
            foreach (BarTarget target in targets)
                WarmUp(target, works);
            for (int run = 1; run <= settings.Runs; run++)
            {
                Console.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"run {run} of {settings.Runs}"));
                foreach (BarWork work in works)
                {
                    Each(targets, run, work);
                    foreach (BarRow row in Rows(work))
                        Console.Error.WriteLine($"{BarTable.Line(row)} (so far)");
                }
            }
        }
        finally
        {
            foreach (BarTarget target in targets)
                target.Dispose();
        }

        return [.. works.SelectMany(Rows)];
    }

    private static void Start(List<BarTarget> targets, BarWork[] works)
    {
        targets.Add(new BarTarget(KnownServers.Ours(KnownServers.OurName, []), BarStub.None));
        if (KnownServers.ApacheIsInstalled)
            targets.Add(new BarTarget(KnownServers.Apache(), BarStub.None));
        if (works.Any(work => work.Stub == BarStub.Synced))
            targets.Add(new BarTarget(KnownServers.Stub("stub", fsyncs: true), BarStub.Synced));
        if (works.Any(work => work.Stub == BarStub.WithoutLog))
            targets.Add(new BarTarget(KnownServers.Stub("stub without log", fsyncs: false), BarStub.WithoutLog));
    }

    private static bool Takes(BarTarget target, BarWork work) => target.Stub == BarStub.None || target.Stub == work.Stub;

    /// <summary>Runs each workload once, so that JIT compilation and cold caches do not affect the samples.</summary>
    private void WarmUp(BarTarget target, BarWork[] works)
    {
        foreach (BarWork work in works.Where(work => Takes(target, work)))
        {
            work.Drive(target, settings.WarmUp);
            target.EndWatching();
        }
    }

    // The order alternates between runs, so that no server always follows the same one.
    private void Each(List<BarTarget> targets, int run, BarWork work)
    {
        foreach (BarTarget target in run % 2 == 0 ? targets.AsEnumerable().Reverse() : targets)
        {
            if (!Takes(target, work))
                continue;
            Sample sample = work.Drive(target, settings.Duration);
            target.EndWatching();
            Of(target.Name, work.Name).Add(sample);
            Console.Error.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  {work.Name}, {target.Name}: {sample.PerSecond:#,0}/s, p50 {sample.P50:#,0.0} µs, p99 {sample.P99:#,0.0} µs, CPU {sample.ServerCpu:0.00} µs/op"));
        }
    }

    private Samples Of(string server, string work) =>
        _samples.TryGetValue((server, work), out Samples? samples) ? samples : _samples[(server, work)] = new Samples();

    private IEnumerable<BarRow> Rows(BarWork work)
    {
        Samples ours = Of(KnownServers.OurName, work.Name);
        Samples apache = Of("Apache 3.8.0", work.Name);
        Samples stub = Of(work.Stub == BarStub.WithoutLog ? "stub without log" : "stub", work.Name);
        string busy = string.Create(CultureInfo.InvariantCulture, $"{ours.GeneratorLoad:0%}");
        string busyWithStub =
            double.IsNaN(stub.GeneratorLoad) ? "" : string.Create(CultureInfo.InvariantCulture, $" (stub: {stub.GeneratorLoad:0%})");
        foreach (BarDemand demand in work.Demands)
        {
            yield return new BarRow
            {
                Work = work.Name,
                Figure = demand.Figure,
                Ours = demand.Of(ours),
                Apache = demand.Of(apache),
                Stub = demand.Of(stub),
                Kind = demand.Kind,
                Bar = demand.Bar,
                Note = $"generator CPU {busy}{busyWithStub}",
            };
        }
    }
}
