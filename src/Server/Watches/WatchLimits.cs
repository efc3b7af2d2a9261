namespace Coordination.Server.Watches;

/// <summary>The limits on watches. A watch that would exceed one is rejected before it uses memory.</summary>
/// <param name="PerWatcher">The limit for one connection.</param>
/// <param name="Total">The limit for all connections together.</param>
/// <param name="Bytes">The limit for the memory of all watches.</param>
internal readonly record struct WatchLimits(int PerWatcher, int Total, long Bytes = long.MaxValue)
{
    public const int Guaranteed = Protocol.RejectedWatches.Guaranteed;

    private const int TypicalBytes = 128;

    public static WatchLimits None => new(int.MaxValue, int.MaxValue);

    /// <summary>
    /// The number of path bytes that count as one extra watch toward the limits. Counting only watches would not bound memory, because a
    /// path can be a megabyte long.
    /// </summary>
    private const int BytesPerWatch = 256;

    /// <summary>The number of watches to which one connection may grow while this fraction of the limit is in use.</summary>
    /// <remarks>
    /// The share shrinks as watches are added, so the largest connections are rejected first. If it were proportional to the free memory,
    /// twenty leaking clients in a row would leave nothing. With the fourth power, a thousand leave 7%.
    /// </remarks>
    public double ShareAt(double fullness)
    {
        double free = Math.Max(0, 1 - fullness);
        return Math.Max(Guaranteed, free * free * free * free * Bytes / TypicalBytes);
    }

    /// <summary>The cost of a watch on this path toward the limits: 1, plus extra for a long path.</summary>
    public static int CostOf(string path) => 1 + SurplusOf(path.Length);

    /// <summary>Returns the extra cost, in watches, of a path of this length.</summary>
    public static int SurplusOf(int length) => length / BytesPerWatch;
}
