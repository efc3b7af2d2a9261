using Coordination.Protocol;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Ensembles;

/// <summary>The <c>doctor</c> check for large values and long child lists.</summary>
internal static class ZnodeChecks
{
    public const int ManyChildren = 10_000;

    private const int LargeValue = 512 * 1024;

    public static bool IsLarge(ZnodeStat stat) => stat.DataLength >= LargeValue || stat.NumChildren >= ManyChildren;

    public static IEnumerable<Finding> Run(List<WalkedZnode> notable)
    {
        WalkedZnode[] large = [.. notable.Where(static znode => znode.Stat.DataLength >= LargeValue)
            .OrderByDescending(static znode => znode.Stat.DataLength)];
        if (large.Length > 0)
        {
            yield return new(
                Severity.Warning, "large-znodes", $"Very large values: {Describe(large, static stat => Formats.Bytes(stat.DataLength))}.",
                "Split or compress them, or store them elsewhere. They slow replication, and the default limit is 1 MiB.");
        }

        WalkedZnode[] crowded = [.. notable.Where(static znode => znode.Stat.NumChildren >= ManyChildren)
            .OrderByDescending(static znode => znode.Stat.NumChildren)];
        if (crowded.Length > 0)
        {
            yield return new(Severity.Warning, "many-children",
                $"Very long child lists: {Describe(crowded, static stat => Formats.Count(stat.NumChildren, "znode"))}. Their children were not checked.",
                "Delete unused children, or spread them over several parents. Java clients fail on a list of more than 1 MiB.");
        }
    }

    private static string Describe(WalkedZnode[] znodes, Func<ZnodeStat, string> size) =>
        ZnodeOptions.Some([.. znodes.Select(znode => $"{znode.Path} ({size(znode.Stat)})")]);
}
