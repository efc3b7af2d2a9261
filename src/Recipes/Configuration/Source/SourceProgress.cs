using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The zxids that a configuration source has processed, and whether it accepted or rejected them.</summary>
/// <param name="Zxids">The zxid of each subtree, by its path relative to the root.</param>
/// <param name="HasResult">Whether the source has reached a server.</param>
internal sealed record SourceProgress(IReadOnlyDictionary<string, long> Zxids, bool HasResult = false, SourceRejection? Rejection = null)
{
    public long Zxid => Zxids.Values.Max();

    public static SourceProgress Before(SourceSettings settings) =>
        new(settings.Subtrees.Distinct().ToDictionary(subtree => NameOf(subtree, settings), static _ => 0L, StringComparer.Ordinal));

    /// <summary>Returns the zxid of the last change to a znode's data or to its list of children.</summary>
    public static long ZxidOf(Znode znode) => Math.Max(znode.Stat.Mzxid, znode.Stat.Pzxid);

    public SourceProgress After(SubtreeChanges changes, SourceSettings settings)
    {
        Dictionary<string, long> zxids = new(Zxids, StringComparer.Ordinal);
        foreach (ZnodePath subtree in settings.Subtrees)
        {
            bool isDeleted = changes.Znodes.TryGetValue(subtree, out Znode? top) && top is null;
            long zxid = changes.IsComplete ? 0 : zxids[NameOf(subtree, settings)];
            foreach (Znode znode in changes.Znodes.Values.OfType<Znode>().Where(znode => znode.Path.IsAtOrBelow(subtree)))
                zxid = Math.Max(zxid, ZxidOf(znode));
            zxids[NameOf(subtree, settings)] = isDeleted ? 0 : zxid;
        }

        return new(zxids, HasResult: true);
    }

    public SourceProgress Rejecting(SourceRejection rejection) => this with { HasResult = true, Rejection = rejection };

    private static string NameOf(ZnodePath subtree, SourceSettings settings) => RolloutPaths.Relative(subtree, settings.Root).Value;
}

/// <summary>Why a source keeps all of its earlier values.</summary>
/// <param name="Keys">The changed keys that failed validation, or null if the znodes could not be used at all.</param>
/// <param name="ReadFailed">Whether the rejected state could not be read, so that its zxid is unknown.</param>
internal sealed record SourceRejection(Exception Error, string[]? Keys = null, bool ReadFailed = false);
