using System.Diagnostics;
using System.Globalization;
using Coordination.Simulation.Scenarios;

namespace Coordination.Simulation;

/// <summary>The simulator's command line. Runs one seed, a range of seeds, or as many as fit in a time limit, on all cores.</summary>
internal static class SeedRunner
{
    private const string Usage = """
        usage: --seed N [--trace]      one run, optionally printing every step
               --seed N --shrink       minimizes a failing run for up to a minute, and prints the remaining decisions
               --seeds A..B            all runs from A to B
               --minutes M [--from A]  as many runs as fit, on all cores
                 --demand DEMAND       fails if coverage is below any of: hours=H,commits=C,leaders=L,marks=M
                 --until-covered       ends as soon as that coverage is reached
               --scenarios [WORDS]     all scenarios, or those with these words in their names, with ten seeds starting at --seed N
               --link-states           all states of the links between three servers
               --changes [WORDS]       kills the leader at each step of the membership changes, with --seed N, or traces --step N
        """;

    /// <summary>Runs the command.</summary>
    /// <returns>0 on success, 1 if an invariant was violated or coverage was too low, 2 for invalid arguments.</returns>
    public static int Begin(string[] args)
    {
        string? Option(string name) => Array.IndexOf(args, name) is >= 0 and var at && at + 1 < args.Length ? args[at + 1] : null;
        if (args.Contains("--scenarios") || args.Contains("--link-states"))
            return Execute(args.Contains("--link-states"), Option("--scenarios") ?? "", Option("--seed"), args.Contains("--trace"));
        if (args.Contains("--changes"))
            return Sweep(Option("--changes") ?? "", ulong.Parse(Option("--seed") ?? "1", CultureInfo.InvariantCulture), Option("--step"));
        if (Option(SecondProcess.Option) is { } again)
            return SecondProcess.Run(again);
        if (Option("--seed") is { } failing && args.Contains("--shrink"))
            return Shrink(ulong.Parse(failing, CultureInfo.InvariantCulture));
        if (Option("--seed") is { } seed)
            return One(ulong.Parse(seed, CultureInfo.InvariantCulture), args.Contains("--trace"));
        var threshold = CoverageThreshold.Parse(Option("--demand") ?? "");
        if (Option("--seeds")?.Split("..") is [var first, var last])
            return Many(Tally.Run(ulong.Parse(first, CultureInfo.InvariantCulture), ulong.Parse(last, CultureInfo.InvariantCulture), null), threshold);
        if (Option("--minutes") is { } minutes)
        {
            ulong from = Option("--from") is { } text ? ulong.Parse(text, CultureInfo.InvariantCulture) : (ulong)Stopwatch.GetTimestamp();
            var limit = TimeSpan.FromMinutes(double.Parse(minutes, CultureInfo.InvariantCulture));
            return Many(Tally.Run(from, ulong.MaxValue, limit, until: args.Contains("--until-covered") ? threshold : null), threshold);
        }

        Console.Error.WriteLine(Usage);
        return 2;
    }

    private static int One(ulong seed, bool trace)
    {
        SimulationRun run = new(seed) { Everything = trace ? Console.Out : null };
        RunResult result = run.Run();
        Console.WriteLine(result.Cluster.Plan);
        Console.WriteLine(
            $"{result.Outcome}, {result.Cluster.Now / 1_000_000.0:F1} s, {result.Cluster.Commits} commits, {result.Cluster.Rules.Leaders} leaders");
        if (result.Failure is null)
            return 0;

        Report.Failure(result, Console.Out);
        return 1;
    }

    private static int Shrink(ulong seed)
    {
        Shrinker shrinker = new(RunPlan.Draw(seed), TimeSpan.FromMinutes(1));
        RunResult smallest = shrinker.Shrink();
        if (smallest.Failure is null)
        {
            Console.WriteLine($"seed {seed} does not fail");
            return 0;
        }

        Report.Failure(smallest, Console.Out);
        Console.WriteLine($"{smallest.Cluster.Decisions.Executed.Count} decisions are left after {shrinker.Runs} runs:");
        Console.WriteLine(string.Join('\n', smallest.Cluster.Decisions.Executed));
        return 1;
    }

    private static int Execute(bool linkStates, string words, string? seed, bool trace)
    {
        IEnumerable<Scenario> scenarios = linkStates
            ? Enumerable.Range(0, LinkStates.Count).Select(LinkStates.Of)
            : ScenarioCatalog.All.Where(scenario => scenario.Name.Contains(words.StartsWith('-') ? "" : words, StringComparison.OrdinalIgnoreCase));
        int runs = trace || linkStates ? 1 : 10;
        return ScenarioRunner.Execute(scenarios, seed is null ? 1 : ulong.Parse(seed, CultureInfo.InvariantCulture), runs, trace) == 0 ? 0 : 1;
    }

    private static int Sweep(string words, ulong seed, string? step)
    {
        int failed = 0;
        foreach (ChangeSweep sweep in ChangeSweep.All)
        {
            foreach (Complication complication in Enum.GetValues<Complication>())
            {
                string name = $"{sweep.Name}, {complication}";
                if (!words.StartsWith('-') && !name.Contains(words, StringComparison.OrdinalIgnoreCase))
                    continue;

                string? failure = step is null
                    ? sweep.Run(complication, seed)
                    : sweep.At(int.Parse(step, CultureInfo.InvariantCulture), complication).Run(seed, Console.Out).Failure?.Message;
                Console.WriteLine(failure is null ? $"ok     {name}" : $"FAILED {failure}");
                failed += failure is null ? 0 : 1;
            }
        }

        return failed == 0 ? 0 : 1;
    }

    private static int Many(Tally tally, CoverageThreshold threshold)
    {
        string[] different = SecondProcess.FindDifferences(tally);
        foreach (string run in different)
            Console.WriteLine($"  DIFFERENT in another process: {run}");
        Console.WriteLine($"{tally.Kept.Count} runs were repeated in another process, {different.Length} had a different outcome");
        tally.Print(Console.Out);
        bool isEnough = threshold.IsMetBy(tally);
        if (!isEnough)
            Console.WriteLine($"TOO LITTLE was simulated; required: {threshold}");
        foreach (string mark in tally.ProbesHitByFewerThan(threshold.RunsPerProbe))
            Console.WriteLine($"TOO FEW runs have hit {mark}");
        return tally.Failures.Count == 0 && different.Length == 0 && isEnough ? 0 : 1;
    }
}
