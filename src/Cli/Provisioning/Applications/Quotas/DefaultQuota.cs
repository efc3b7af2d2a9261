using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Server.Operations;

namespace Coordination.Cli.Applications;

/// <summary>The quota of a new application root, which keeps one application's leak from filling the tree for all.</summary>
internal static class DefaultQuota
{
    /// <summary>The znodes and their data each get this part of the tree's limit. The servers allow more: see <see cref="DefaultLimit"/>.</summary>
    private const int Parts = 3;

    /// <summary>The memory of a znode with a name of 50 bytes, without its data.</summary>
    private const int ZnodeBytes = 200;

    /// <summary>Follows a default limit in a table.</summary>
    public const string Mark = " (default)";

    public const string Explanation =
        "An application may exceed its default limit until the tree is two-thirds full and it is the largest, or until the tree is 90% full.";

    public static bool Matches(QuotaText limits) => limits.IsDefault;

    /// <summary>Returns the new quota, or null if another quota applies or the servers would not enforce it.</summary>
    public static async Task<StoredQuota?> ApplyAsync(
        Invocation call, ICoordinationClient client, EnsembleStatus status, ZnodePath root, CancellationToken cancellationToken)
    {
        if (QuotaStore.NotEnforcing(status) is { } servers)
        {
            call.Output.Note($"The application gets no default limit, because {servers} does not have enforceQuota=true.");
            return null;
        }

        var store = new QuotaStore(client);
        long? treeLimit = status.Servers.Min(static server => ServerChecks.Metric(server, "memory_tree_limit_bytes"));
        if (treeLimit is null)
        {
            call.Output.Note("The application gets no default limit, because the servers report no memory limit.");
            return null;
        }

        if (root.Name is QuotaStore.LimitsName or QuotaStore.UsageName)
            return null;
        if ((await store.ReadAsync(cancellationToken)).Exists(quota => quota.Overlaps(root)))
            return null;

        long bytes = treeLimit.Value / Parts;
        long count = Math.Min(bytes / ZnodeBytes, int.MaxValue);
        QuotaText limits = QuotaText.Default(count, bytes);
        await store.WriteAsync(root, limits, existing: null, replaced: [], cancellationToken);
        return new(root, limits, Version: 0, Usage: null);
    }

    public static string Describe(StoredQuota quota) =>
        $"Its default limit is {Formats.Count(quota.Znodes.Limit!.Value, "znode")} and {Formats.Bytes(quota.Bytes.Limit!.Value)} of data. "
        + "It applies only once the tree is two-thirds full. To replace it, pass --max-znodes and --max-bytes.";

    public static void ReportReplaced(Invocation call, IEnumerable<StoredQuota> replaced)
    {
        foreach (StoredQuota quota in replaced)
            call.Output.Warning($"The default limit of {quota.Path} no longer applies. Whatever the new quota does not limit is now unlimited.");
    }
}
