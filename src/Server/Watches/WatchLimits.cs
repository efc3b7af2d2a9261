namespace Coordination.Server.Watches;

/// <summary>The limits on watches. A watch that would exceed one is rejected before it uses memory.</summary>
/// <param name="PerWatcher">The limit for one connection.</param>
/// <param name="Total">The limit for all connections together.</param>
/// <param name="Bytes">The limit for the memory of all watches and connections.</param>
internal readonly record struct WatchLimits(int PerWatcher, int Total, long Bytes = long.MaxValue)
{
    public const int Guaranteed = Protocol.RejectedWatches.Guaranteed;

    /// <summary>The used fraction of the memory from which large connections get no more watches.</summary>
    private const double Short = 3.0 / 4;

    private const double ShortForRestores = 7.0 / 8;
    private const int SmallestWatchBytes = 32;

    public static WatchLimits None => new(int.MaxValue, int.MaxValue);

    /// <summary>
    /// The number of path bytes that count as one extra watch toward the limits. Counting only watches would not bound memory, because a
    /// path can be a megabyte long.
    /// </summary>
    private const int BytesPerWatch = 256;

    /// <summary>The number of watches to which one connection may grow while this fraction of the memory is in use.</summary>
    /// <remarks>
    /// Once memory is short, the share shrinks as watches are added, so the largest connections are rejected first. If it were proportional
    /// to the free memory, twenty leaking clients in a row would leave nothing. With the fourth power, a thousand leave 4%.
    /// </remarks>
    /// <param name="bytes">The memory that watches may use.</param>
    /// <param name="isRestore">Whether a reconnecting client already had the watches.</param>
    public static double ShareAt(double fullness, long bytes, bool isRestore)
    {
        if (fullness < (isRestore ? ShortForRestores : Short))
            return double.PositiveInfinity;

        double free = Math.Max(0, 1 - fullness);
        return Math.Max(Guaranteed, free * free * free * free * bytes / SmallestWatchBytes);
    }

    /// <summary>The cost of a watch on this path toward the limits: 1, plus extra for a long path.</summary>
    public static int CostOf(string path) => 1 + SurplusOf(path.Length);

    /// <summary>Returns the extra cost, in watches, of a path of this length.</summary>
    public static int SurplusOf(int length) => length / BytesPerWatch;
}
