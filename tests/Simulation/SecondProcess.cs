using System.Diagnostics;
using System.Globalization;

namespace Coordination.Simulation;

/// <summary>Checks determinism by rerunning seeds in a second process, where per-process state such as string hash codes differs.</summary>
internal static class SecondProcess
{
    /// <summary>The command-line option that makes a process act as the second process. A list of seeds follows it.</summary>
    public const string Option = "--again";

    // This limit keeps the command line short. It is reached only if almost every run fails.
    private const int MaxSeeds = 2000;

    /// <summary>Reruns the sampled seeds and the failed seeds in a second process.</summary>
    /// <returns>The original outcomes that the second process did not reproduce.</returns>
    public static string[] FindDifferences(Tally tally)
    {
        KeyValuePair<ulong, string>[] kept = [.. tally.Kept.Take(MaxSeeds)];
        if (kept.Length == 0)
            return [];

        string[] arguments = [typeof(SecondProcess).Assembly.Location, Option, string.Join(',', kept.Select(static run => run.Key))];
        ProcessStartInfo start = new("dotnet", arguments) { RedirectStandardOutput = true, UseShellExecute = false };
        using Process process = Process.Start(start)!;
        HashSet<string> there = new(process.StandardOutput.ReadToEnd().Split('\n', StringSplitOptions.TrimEntries), StringComparer.Ordinal);
        process.WaitForExit();
        return [.. kept.Select(static run => run.Value).Where(run => !there.Contains(run))];
    }

    public static int Run(string seeds)
    {
        ulong[] all = Array.ConvertAll(seeds.Split(','), static seed => ulong.Parse(seed, CultureInfo.InvariantCulture));
        Parallel.ForEach(all, static seed => Console.WriteLine(new SimulationRun(seed).Run().Outcome));
        return 0;
    }
}
