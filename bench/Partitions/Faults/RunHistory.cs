using System.Collections.Concurrent;
using System.Diagnostics;

namespace Coordination.Bench.Partitions.Faults;

/// <param name="Fault">The fault of the instance that ran the tenant.</param>
/// <param name="Start">From <see cref="Stopwatch"/>, whose clock all processes share.</param>
internal sealed record TenantRun(string Tenant, int Process, Fault Fault, long Start, long End);

/// <summary>The ended runs of all instances of one SDK.</summary>
internal sealed class RunHistory
{
    private readonly ConcurrentQueue<TenantRun> _runs = new();

    public void Add(TenantRun run) => _runs.Enqueue(run);

    /// <exception cref="InvalidOperationException">A tenant ran twice at the same time.</exception>
    public void CheckForOverlaps()
    {
        foreach (IGrouping<string, TenantRun> runs in _runs.OrderBy(static run => run.Start).GroupBy(static run => run.Tenant, StringComparer.Ordinal))
        {
            foreach ((TenantRun earlier, TenantRun later) in runs.Zip(runs.Skip(1)))
            {
                if (later.Start < earlier.End)
                    throw new InvalidOperationException($"{runs.Key} ran twice at the same time: {earlier} and {later}.");
            }
        }
    }

    /// <summary>Returns the share of a period in which the group's tenants ran. Work that throws does not count.</summary>
    public double ShareThatRan(FaultGroup group, long from, long to) => RunsOf(group)
        .Where(static run => run.Fault != Fault.Throws)
        .Sum(run => (double)Math.Max(0, Math.Min(run.End, to) - Math.Max(run.Start, from))) / (to - from) / group.Tenants;

    /// <summary>Returns the time from the first exception until all tenants ran on healthy instances, or null if they never did.</summary>
    public TimeSpan? TimeUntilAllRanElsewhere(FaultGroup group)
    {
        long firstThrow = RunsOf(group).Where(static run => run.Fault == Fault.Throws).Min(static run => (long?)run.Start)
            ?? throw new InvalidOperationException("The instance that throws got no work.");
        TenantRun[] healthy = [.. RunsOf(group).Where(static run => run.Fault == Fault.None)];
        long? recovered = healthy.Select(static run => (long?)run.Start)
            .Where(time => time > firstThrow && healthy.Count(run => run.Start <= time && time < run.End) == group.Tenants)
            .Min();
        return recovered is null ? null : Stopwatch.GetElapsedTime(firstThrow, recovered.Value);
    }

    public int CountRunning(IEnumerable<FaultGroup> groups, int process, long time) =>
        groups.SelectMany(RunsOf).Count(run => run.Process == process && run.Start <= time && time < run.End);

    private IEnumerable<TenantRun> RunsOf(FaultGroup group)
    {
        string prefix = $"{group.Name}.";
        return _runs.Where(run => run.Tenant.StartsWith(prefix, StringComparison.Ordinal));
    }
}
