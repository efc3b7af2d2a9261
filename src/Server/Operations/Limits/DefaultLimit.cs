using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Decides how far an application may grow beyond a <see cref="QuotaText.IsDefault">default limit</see>. The tool has only guessed that
/// limit, so it applies only when the other applications need the memory that is left.
/// </summary>
/// <param name="treeBytes">The size of the tree.</param>
/// <param name="treeLimit">The limit for the tree, or <see cref="long.MaxValue"/>.</param>
internal readonly struct DefaultLimit(long treeBytes, long treeLimit)
{
    public bool CanApply => treeLimit != long.MaxValue;

    /// <summary>The bytes that the tree may grow until the limit applies to the largest application.</summary>
    public long UntilLargestStops => (treeLimit / 3 * 2) - treeBytes;

    /// <summary>
    /// The bytes that the tree may grow until the limit applies to every application. Otherwise two leaks would fill the tree by overtaking
    /// each other, and so would one leak beside an application that uses half of the tree.
    /// </summary>
    public long UntilAllStop => (treeLimit / 10 * 9) - treeBytes;

    /// <summary>The memory of a subtree without the names of its znodes, for a root that the <see cref="ApplicationTable"/> lacks.</summary>
    public static long Estimate(in QuotaText usage) => (usage.Count * DataTree.MemoryOf("", 0)) + usage.Bytes;

    /// <summary>The memory that an application may add, if nothing else grows, until the limit applies to it.</summary>
    public long FreeBytes(long applicationBytes, long largestBytes) =>
        Math.Max(0, Math.Min(UntilAllStop, Math.Max(UntilLargestStops, largestBytes - applicationBytes)));

    /// <summary>Returns the limits at which the application's writes would be rejected. The count assumes more znodes of its average size.</summary>
    public (long Count, long Bytes) Current(in QuotaText limits, in QuotaText usage, long applicationBytes, long largestBytes)
    {
        long free = FreeBytes(applicationBytes, largestBytes);
        long znodeBytes = Math.Max(applicationBytes / Math.Max(usage.Count, 1), DataTree.MemoryOf("", 0));
        long znodes = (free + znodeBytes - 1) / znodeBytes;
        return (Math.Max(limits.CountHardLimit ?? 0, usage.Count + znodes), Math.Max(limits.ByteHardLimit ?? 0, usage.Bytes + free));
    }
}
