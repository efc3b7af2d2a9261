namespace Coordination.Server.Watches;

/// <summary>The limits on the number of watches. A watch that would exceed one is rejected before it uses memory.</summary>
/// <param name="PerWatcher">The limit for one connection.</param>
/// <param name="Total">The limit for all connections together.</param>
internal readonly record struct WatchLimits(int PerWatcher, int Total)
{
    public static WatchLimits None => new(int.MaxValue, int.MaxValue);

    /// <summary>
    /// The number of path bytes that count as one extra watch toward the limits. Counting only watches would not bound memory, because a
    /// path can be a megabyte long.
    /// </summary>
    private const int BytesPerWatch = 256;

    /// <summary>The cost of a watch on this path toward the limits: 1, plus extra for a long path.</summary>
    public static int CostOf(string path) => 1 + SurplusOf(path.Length);

    /// <summary>Returns the extra cost, in watches, of a path of this length.</summary>
    public static int SurplusOf(int length) => length / BytesPerWatch;
}
