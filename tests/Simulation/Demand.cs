using System.Globalization;

namespace Coordination.Simulation;

/// <summary>The minimum coverage of a batch of runs. With only a time limit, a slow machine would pass after testing little.</summary>
/// <param name="Hours">Simulated cluster-hours.</param>
/// <param name="Commits">Committed entries.</param>
/// <param name="Leaders">Established leaders.</param>
/// <param name="RunsPerMark">The number of runs that must hit each coverage probe.</param>
internal sealed record Demand(double Hours, long Commits, long Leaders, int RunsPerMark)
{
    /// <summary>Parses <c>hours=60,commits=3000000,leaders=8000,marks=5</c>. Each part is optional.</summary>
    /// <exception cref="FormatException">The text has another format.</exception>
    public static Demand Parse(string text)
    {
        Demand demand = new(0, 0, 0, 0);
        foreach (string part in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            demand = part.Split('=') switch
            {
                ["hours", var least] => demand with { Hours = double.Parse(least, CultureInfo.InvariantCulture) },
                ["commits", var least] => demand with { Commits = long.Parse(least, CultureInfo.InvariantCulture) },
                ["leaders", var least] => demand with { Leaders = long.Parse(least, CultureInfo.InvariantCulture) },
                ["marks", var least] => demand with { RunsPerMark = int.Parse(least, CultureInfo.InvariantCulture) },
                _ => throw new FormatException($"'{part}' cannot be demanded, but hours=H, commits=C, leaders=L and marks=M can."),
            };
        }

        return demand;
    }

    public bool IsMetBy(Tally tally) => tally.Hours >= Hours && tally.Commits >= Commits && tally.Leaders >= Leaders
        && !tally.MarkedByFewerThan(RunsPerMark).Any();
}
