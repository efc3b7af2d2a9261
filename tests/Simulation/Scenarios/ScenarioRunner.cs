using System.Diagnostics;

namespace Coordination.Simulation.Scenarios;

internal static class ScenarioRunner
{
    /// <summary>Runs each scenario with several seeds and prints the results.</summary>
    /// <returns>How many runs failed.</returns>
    public static int Execute(IEnumerable<Scenario> scenarios, ulong firstSeed, int runs, bool trace)
    {
        int failed = 0;
        foreach (Scenario scenario in scenarios)
        {
            long start = Stopwatch.GetTimestamp();
            HashSet<string> missing = [.. scenario.CoverageProbes];
            SortedSet<string> rare = new(StringComparer.Ordinal);
            int bad = 0;
            long commits = 0;
            for (int i = 0; i < runs; i++)
            {
                RunResult result = scenario.Run(firstSeed + (ulong)i, trace ? Console.Out : null);
                missing.ExceptWith(result.Cluster.Probes.Hits.Keys);
                rare.UnionWith(result.Cluster.Probes.Hits.Keys.Intersect(CoverageProbes.Rare, StringComparer.Ordinal));
                commits += result.Cluster.Commits;
                if (result.Failure is null)
                    continue;
                if (bad++ == 0)
                    Console.WriteLine($"  seed {result.Seed}: {result.Failure.Message}\n{result.Failure.InnerException}");
            }

            failed += bad;
            Console.WriteLine(
                $"{(bad > 0 ? "FAILED" : missing.Count > 0 ? "EMPTY" : "ok"),-6} {scenario.Name}: {bad} of {runs} failed, {commits} commits, "
                + $"{Stopwatch.GetElapsedTime(start).TotalMilliseconds / runs:F0} ms each{(missing.Count > 0 ? ", never: " + string.Join(' ', missing) : "")}"
                + (rare.Count > 0 ? ", rare: " + string.Join(' ', rare) : ""));
        }

        return failed;
    }
}
