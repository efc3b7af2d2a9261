using System.Diagnostics;

namespace Coordination.Simulation;

/// <summary>
/// Minimizes a failing run. It tries to remove whole fault kinds, clients and request kinds, and then ever smaller groups of individual
/// faults and requests. A removal is kept if the run still violates the same invariant.
/// </summary>
internal sealed class Shrinker(RunPlan plan, TimeSpan limit)
{
    private readonly long _start = Stopwatch.GetTimestamp();
    private RunPlan _plan = plan;
    private List<Decision> _kept = [];
    private string _rule = "";

    public int Runs { get; private set; }

    private bool IsLate => Stopwatch.GetElapsedTime(_start) > limit;

    /// <summary>Finds the smallest failing run within the time limit.</summary>
    /// <returns>The smallest failing run, or the original run if it does not fail.</returns>
    public RunResult Shrink()
    {
        RunResult smallest = Run(_plan, null);
        if (smallest.Failure is not { } failure)
            return smallest;

        _rule = failure.Rule;
        _kept = smallest.Cluster.Decisions.Executed;

        // End fault injection at the time of the failure.
        int end = (int)(smallest.Cluster.Now / 1000) + 1;
        if (end < _plan.SafetyMilliseconds)
            _plan = _plan with { SafetyMilliseconds = end };
        LeaveOutGroups(static decision => decision.Actor == 0 ? decision.Kind : "");
        LeaveOutGroups(static decision => decision.Actor.ToString(System.Globalization.CultureInfo.InvariantCulture));
        LeaveOutGroups(static decision => decision.Kind);
        for (int size = _kept.Count / 2; size > 0 && !IsLate; size = Math.Min(size / 2, _kept.Count / 2))
            LeaveOutPieces(size);
        return Run(_plan, _kept);
    }

    private void LeaveOutGroups(Func<Decision, string> groupOf)
    {
        foreach (string group in _kept.Select(groupOf).Distinct().Order(StringComparer.Ordinal).ToArray())
        {
            if (group.Length > 0 && !IsLate)
                Try([.. _kept.Where(decision => groupOf(decision) != group)]);
        }
    }

    private void LeaveOutPieces(int size)
    {
        for (int at = 0; at < _kept.Count && !IsLate;)
        {
            List<Decision> fewer = [.. _kept.Take(at), .. _kept.Skip(at + size)];
            if (!Try(fewer))
                at += size;
        }
    }

    private bool Try(List<Decision> fewer)
    {
        if (fewer.Count == _kept.Count)
            return false;

        RunResult result = Run(_plan, fewer);
        if (result.Failure?.Rule != _rule)
            return false;

        // Keep only the executed decisions, because the smaller run may have failed before it reached the rest.
        _kept = result.Cluster.Decisions.Executed;
        return true;
    }

    private RunResult Run(RunPlan smaller, List<Decision>? kept)
    {
        Runs++;
        return new SimulationRun(smaller with { Kept = kept is null ? null : new HashSet<Decision>(kept) }).Run();
    }
}
