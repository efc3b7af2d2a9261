namespace Coordination.Server.Watches;

/// <summary>The limits on the number of watches. A watch that would exceed one is rejected before it uses memory.</summary>
/// <param name="PerWatcher">The limit for one connection.</param>
/// <param name="Total">The limit for all connections together.</param>
internal readonly record struct WatchLimits(int PerWatcher, int Total)
{
    public static WatchLimits None => new(int.MaxValue, int.MaxValue);

    /// <summary>
    /// A watch counts as one more watch for every this many bytes of its path. A plain count would not limit memory, because a path can be
    /// a megabyte long.
    /// </summary>
    private const int BytesPerWatch = 256;

    /// <summary>Returns how many watches a watch on this path counts as.</summary>
    public static int CostOf(string path) => 1 + SurplusOf(path.Length);

    /// <summary>Returns the extra cost, in watches, of a path of this length.</summary>
    public static int SurplusOf(int length) => length / BytesPerWatch;
}
