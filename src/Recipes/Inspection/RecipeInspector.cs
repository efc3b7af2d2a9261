using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Finds locks, elections and services in the layouts of this library, Curator and kazoo.</summary>
public static class RecipeInspector
{
    /// <summary>Determines whether a znode can affect the result of <see cref="Recognize"/>.</summary>
    /// <remarks>If you keep a copy of a large tree, index the znodes for which this returns true, and pass only those.</remarks>
    /// <param name="znode">The znode.</param>
    /// <returns><see langword="true"/> if the znode may belong to a lock, an election or a service.</returns>
    public static bool IsRelevant(Znode znode)
    {
        ArgumentNullException.ThrowIfNull(znode);
        return QueueRecognition.IsRelevant(znode.Path, znode.Stat) || ServiceRecognition.TryRead(znode) is not null;
    }

    /// <summary>Describes the recipes that the given znodes belong to, without contacting a server.</summary>
    /// <remarks>
    /// Pass a whole tree, or the children of one path. A semaphore spans two parents: <c>leases</c> and <c>locks</c> under its path, or for
    /// kazoo its path and the sibling <c>&lt;path&gt;-__lock__</c>, which must itself be among the znodes.
    /// <para>
    /// For a znode that you have not read, pass its path with empty data and a default <see cref="ZnodeStat"/>. It takes its place in the
    /// queue by its name, with an empty identity, and zero as its session ID and fencing token.
    /// </para>
    /// </remarks>
    /// <param name="znodes">The znodes, in any order. Those that belong to no recipe are ignored.</param>
    /// <returns>The recipes.</returns>
    public static RecipeReport Recognize(IEnumerable<Znode> znodes)
    {
        ArgumentNullException.ThrowIfNull(znodes);
        Znode[] all = [.. znodes];
        List<LockDescription> queues = QueueRecognition.Describe(all);
        return new()
        {
            Locks = queues.FindAll(static queue => queue.Kind != RecipeKind.Election),
            Elections = queues.FindAll(static queue => queue.Kind == RecipeKind.Election),
            Services = ServiceRecognition.Describe(all),
        };
    }

    /// <summary>Reads a subtree and describes the recipes in it.</summary>
    /// <remarks>
    /// The scan sets no watches and is not a snapshot: a lock that changes hands during the scan can show an earlier holder. A contender
    /// that the client may not read keeps its place in the queue, with an empty identity.
    /// </remarks>
    /// <param name="client">The client.</param>
    /// <param name="root">The root of the subtree. If it does not exist, the report is empty.</param>
    /// <param name="options">The options, or <see langword="null"/> to use the defaults.</param>
    /// <param name="cancellationToken">A token that cancels the scan.</param>
    /// <returns>The recipes, and the znodes that were skipped for lack of permission.</returns>
    public static async Task<RecipeReport> ScanAsync(
        ICoordinationClient client, ZnodePath root, RecipeScanOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        var scan = new RecipeScan(client, options ?? new());
        await scan.RunAsync(root, cancellationToken);
        RecipeReport report = Recognize(scan.Relevant) with { Skipped = [.. scan.Skipped.Order()] };
        if (options?.Queues is { } queues)
            report = report with { Queues = await queues.ReadAsync(scan.Queues.Order(), failingOnly: false, cancellationToken) };
        if (options is not { IncludeWork: true })
            return report;

        WorkReport work = WorkInspector.Recognize(scan.Relevant, report.Locks);
        return report with
        {
            Work = new([.. work.Failures.Where(one => one.Path.IsAtOrBelow(root))], [.. work.Partitioners.Where(one => one.Path.IsAtOrBelow(root))]),
        };
    }
}
