using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Arrivals;

/// <summary>The targets for one server in plain text. On each disk, Redis counts with the connections that gave it the highest rate.</summary>
internal static class RedisComparison
{
    public const string PlainName = $"{KnownServers.CoordinationName}, one server, plain text";

    private const double P99Target = 1.5;

    private static readonly (int Delay, double Ratio)[] RateTargets = [(0, 1), (5, 1)];

    /// <summary>The rate at which the comparison needs a system's p99 on the local disk, or null if it needs none.</summary>
    /// <param name="earlier">The curves that were measured before this system.</param>
    public static int? RateFor(string system, int highestRate, IEnumerable<ArrivalCurve> earlier)
    {
        if (IsRedis(system))
            return ThirdOf(highestRate);
        return system == PlainName && BestRedis(earlier, delay: 0) is { } redis ? ThirdOf(redis.HighestRate) : null;
    }

    /// <summary>Prints the targets for which both systems were measured.</summary>
    public static void Show(IReadOnlyList<ArrivalCurve> curves)
    {
        var table = new Table(
            "One server in plain text beside durable Redis", "Metric", "Best Redis", "Coordination", "Redis", "Ratio", Table.TargetColumn, Table.MetColumn);
        foreach ((int delay, double target) in RateTargets)
        {
            ArrivalCurve? plain = curves.FirstOrDefault(curve => curve.System == PlainName && curve.Delay == delay);
            if (plain is null || BestRedis(curves, delay) is not { } redis)
                continue;

            if (delay == 0)
            {
                int rate = ThirdOf(redis.HighestRate);
                Add($"p99 at {rate}/s, a third of Redis's highest rate, ms", plain.P99ByRate[rate], redis.P99ByRate[rate], P99Target, isMaximum: true);
            }

            Add($"Highest rate, {plain.Disk}", plain.HighestRate, redis.HighestRate, target, isMaximum: false);

            void Add(string metric, double own, double peer, double bound, bool isMaximum)
            {
                double ratio = own / peer;
                bool isMet = isMaximum ? ratio <= bound : ratio >= bound;
                table.Add(
                    metric, redis.System, Table.Rounded(own), Table.Rounded(peer), Table.Ratio(ratio),
                    $"{(isMaximum ? "at most" : "at least")} {Table.Ratio(bound)}", isMet ? "yes" : "NO");
            }
        }

        if (!table.IsEmpty)
            table.Show();
    }

    private static ArrivalCurve? BestRedis(IEnumerable<ArrivalCurve> curves, int delay) =>
        curves.Where(curve => IsRedis(curve.System) && curve.Delay == delay && curve.HighestRate > 0).MaxBy(static curve => curve.HighestRate);

    private static bool IsRedis(string system) => system.Contains("Redis", StringComparison.Ordinal);

    private static int ThirdOf(int rate) => RateSearch.Round(rate / 3.0);
}
