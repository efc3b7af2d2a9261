using System.Globalization;

namespace Coordination.Simulation;

/// <summary>
/// The minimum coverage of a batch of runs. Without it, a time-limited batch could pass on a slow machine after very few runs.
/// </summary>
/// <param name="Hours">Simulated cluster-hours.</param>
/// <param name="Commits">Committed entries.</param>
/// <param name="Leaders">Established leaders.</param>
/// <param name="RunsPerProbe">The number of runs that must hit each coverage probe.</param>
internal sealed record CoverageThreshold(double Hours, long Commits, long Leaders, int RunsPerProbe)
{
    /// <summary>Parses <c>hours=60,commits=3000000,leaders=8000,marks=5</c>. Each part is optional.</summary>
    /// <exception cref="FormatException">The text has another format.</exception>
    public static CoverageThreshold Parse(string text)
    {
        CoverageThreshold threshold = new(0, 0, 0, 0);
        foreach (string part in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            threshold = part.Split('=') switch
            {
                ["hours", var min] => threshold with { Hours = double.Parse(min, CultureInfo.InvariantCulture) },
                ["commits", var min] => threshold with { Commits = long.Parse(min, CultureInfo.InvariantCulture) },
                ["leaders", var min] => threshold with { Leaders = long.Parse(min, CultureInfo.InvariantCulture) },
                ["marks", var min] => threshold with { RunsPerProbe = int.Parse(min, CultureInfo.InvariantCulture) },
                _ => throw new FormatException($"'{part}' is not a valid threshold. Use hours=H, commits=C, leaders=L or marks=M."),
            };
        }

        return threshold;
    }

    public bool IsMetBy(Tally tally) => tally.Hours >= Hours && tally.Commits >= Commits && tally.Leaders >= Leaders
        && !tally.ProbesHitByFewerThan(RunsPerProbe).Any();
}
