using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli;

/// <summary>The size of a subtree as a quota counts it: its znodes, including the root, and the bytes of their values.</summary>
internal readonly record struct SubtreeSize(ZnodePath Path, long Znodes, long Bytes);

/// <summary>The sizes of a subtree and of the subtrees under it, largest first.</summary>
/// <param name="Subtrees">The sizes. The first is that of the root.</param>
/// <param name="Unreadable">The znodes whose values and children are not counted.</param>
internal sealed record SubtreeSizes(IReadOnlyList<SubtreeSize> Subtrees, IReadOnlyList<WalkedZnode> Unreadable)
{
    /// <summary>Counts up to <paramref name="limit"/> znodes breadth-first, without reading their values.</summary>
    public static async Task<SubtreeSizes> MeasureAsync(
        ICoordinationClient client, ZnodePath root, int depth, long limit, ProgressLine progress, CancellationToken cancellationToken)
    {
        OrderedDictionary<ZnodePath, SubtreeSize> sizes = [];
        List<WalkedZnode> unreadable = [];
        void Add(ZnodePath path, long znodes, long bytes)
        {
            SubtreeSize known = sizes.GetValueOrDefault(path);
            sizes[path] = new(path, known.Znodes + znodes, known.Bytes + bytes);
        }

        await foreach (WalkedZnode znode in SubtreeWalker.WalkAsync(client, root, new() { AllowUnreadable = true }, cancellationToken))
        {
            Add(Ancestor(znode.Path, znode.Depth - depth), 1, znode.Stat.DataLength);
            if (!znode.IsReadable)
                unreadable.Add(znode);
            progress.Advance();
            if (--limit == 0)
                break;
        }

        // The walk returns parents first. Looping in reverse therefore completes each subtree's size before adding it to the parent's size.
        for (int i = sizes.Count - 1; i > 0; i--)
        {
            SubtreeSize size = sizes.GetAt(i).Value;
            Add(size.Path.Parent, size.Znodes, size.Bytes);
        }

        return new([.. sizes.Values.OrderByDescending(static size => (size.Bytes, size.Znodes))], unreadable);
    }

    private static ZnodePath Ancestor(ZnodePath path, int levels)
    {
        int end = path.Value.Length;
        for (int level = 0; level < levels; level++)
            end = path.Value.LastIndexOf('/', end - 1);
        return levels <= 0 ? path : end == 0 ? ZnodePath.Root : new(path.Value[..end]);
    }
}
