using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Finds configuration roots and their layouts, for tools that do not know an application's settings.</summary>
internal static class ConfigurationLocator
{
    /// <summary>Determines a root's layout from its data.</summary>
    /// <param name="client">The client.</param>
    /// <param name="root">The root.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>
    /// <see cref="ConfigurationLayout.JsonDocument"/> if the root holds a document, even a damaged one, and has no children except reports
    /// and history. Otherwise, <see cref="ConfigurationLayout.KeyPerZnode"/>.
    /// </returns>
    public static async Task<ConfigurationLayout> DetectLayoutAsync(
        ICoordinationClient client, ZnodePath root, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        await client.SyncAsync(root, cancellationToken);
        var asDocument = new CoordinationConfigurationSource { Root = root.Value, Layout = ConfigurationLayout.JsonDocument };
        return await client.TryGetAsync(root, cancellationToken) is { Stat.NumChildren: <= 2, Data.IsEmpty: false } znode
            && (await NamesAsync(client, root, cancellationToken)).All(static name => name is RolloutPaths.Status or RolloutPaths.History)
            && (znode.Data.Span.Contains((byte)'{') || ConfigurationSnapshot.From(asDocument, [znode]).Error is null)
                ? ConfigurationLayout.JsonDocument
                : ConfigurationLayout.KeyPerZnode;
    }

    /// <summary>Lists the configuration roots at, above and under a path that have current or recent status reports.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The path. Instances are found if their chroot is this path or one of its ancestors.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>The roots, sorted. Those that the client has no permission to list are left out.</returns>
    public static async Task<IReadOnlyList<ZnodePath>> GetReportedRootsAsync(
        ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        return
        [
            .. (await ListAsync(client, RolloutPaths.Status, path, cancellationToken)).Select(static entry => entry.Root)
                .Where(root => root.IsAtOrBelow(path) || path.IsAtOrBelow(root)).Distinct().Order(),
        ];
    }

    /// <summary>Finds the configuration that contains a znode: the nearest root with status reports or else with a history.</summary>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode, which need not exist.</param>
    /// <param name="cancellationToken">A token that cancels the read.</param>
    /// <returns>A source for a <see cref="ConfigurationWriter"/>, or <see langword="null"/> if no such root is known.</returns>
    public static async Task<CoordinationConfigurationSource?> FindSourceAsync(
        ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        if (RolloutPaths.IsReserved(path))
            return null;

        if (await FindNearestAsync(client, RolloutPaths.Status, path, cancellationToken) is { } reported)
        {
            // Only a Spring Cloud source reports subtrees other than its root.
            if (await NamesAsync(client, reported.Directory, cancellationToken) is [var name, ..]
                && await TryGetAsync(client, reported.Directory / name, cancellationToken) is { } report
                && InstanceReport.TryParse(report.Data.Span)?.Zxids.ContainsKey("/") == false)
            {
                return Spring(reported.Root, path == reported.Root ? null : RolloutPaths.Relative(path, reported.Root).Value.Split('/')[1]);
            }

            return new() { Root = reported.Root.Value, Layout = await DetectLayoutAsync(client, reported.Root, cancellationToken) };
        }

        if (await FindNearestAsync(client, RolloutPaths.History, path, cancellationToken) is not { } recorded)
            return null;

        Znode? head = await TryGetAsync(client, recorded.Directory, cancellationToken);
        return HistoryJson.TryRead(head, HistoryJson.Default.HistoryState)?.Layout == ConfigurationLayout.SpringCloud && !recorded.Root.IsRoot
            ? Spring(recorded.Root.Parent, recorded.Root.Name)
            : new() { Root = recorded.Root.Value, Layout = await DetectLayoutAsync(client, recorded.Root, cancellationToken) };
    }

    /// <summary>Lists the histories of the roots at, above and under a path.</summary>
    internal static async Task<IEnumerable<Entry>> FindHistoriesAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken) =>
        (await ListAsync(client, RolloutPaths.History, path, cancellationToken)).Where(entry => entry.Root.IsAtOrBelow(path) || path.IsAtOrBelow(entry.Root));

    private static CoordinationConfigurationSource Spring(ZnodePath root, string? context) =>
        new() { Root = root.Value, Layout = ConfigurationLayout.SpringCloud, ApplicationName = context };

    private static async Task<Entry?> FindNearestAsync(ICoordinationClient client, string area, ZnodePath path, CancellationToken cancellationToken) =>
        (await ListAsync(client, area, path, cancellationToken)).Where(entry => path.IsAtOrBelow(entry.Root))
            .MaxBy(static entry => entry.Root.Value.Length);

    private static async Task<List<Entry>> ListAsync(ICoordinationClient client, string area, ZnodePath path, CancellationToken cancellationToken)
    {
        List<Entry> entries = [];

        // Each ancestor costs a request, so search no more of them than a key can have segments.
        foreach (ZnodePath parent in RolloutPaths.AllOf(area, path).TakeLast(ConfigurationKeys.MaxDepth).Select(static own => own.Parent))
        {
            foreach (string name in await DirectoriesAsync(client, parent, path, cancellationToken))
            {
                string root = Uri.UnescapeDataString(name);
                if (ZnodePath.Violation(root) is null && !RolloutPaths.IsReserved(root))
                    entries.Add(new(root == "/" ? parent.Parent : parent.Parent / root, parent / name));
            }
        }

        return entries;
    }

    /// <summary>Lists an area. A client that is confined to one root may not, so it tries the default root, and those at and above the path.</summary>
    private static async Task<IReadOnlyList<string>> DirectoriesAsync(
        ICoordinationClient client, ZnodePath area, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetChildrenAsync(area, cancellationToken)).Names;
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }
        catch (AccessDeniedException)
        {
            List<ZnodePath> roots = [];
            for (ZnodePath root = RolloutPaths.Relative(path, area.Parent); !root.IsRoot; root = root.Parent)
                roots.Add(root);
            roots.Add(new CoordinationConfigurationSource().Root);
            string[] tried = [.. roots.TakeLast(ConfigurationKeys.MaxDepth).Distinct().Select(root => RolloutPaths.Of(area.Name, root).Name)];
            Znode?[] found = await Task.WhenAll(tried.Select(name => TryGetAsync(client, area / name, cancellationToken)));
            return [.. tried.Where((_, index) => found[index] is not null)];
        }
    }

    private static async Task<IReadOnlyList<string>> NamesAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetChildrenAsync(path, cancellationToken)).Names;
        }
        catch (CoordinationException e) when (e is ZnodeNotFoundException or AccessDeniedException)
        {
            return [];
        }
    }

    private static async Task<Znode?> TryGetAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await client.TryGetAsync(path, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }

    internal sealed record Entry(ZnodePath Root, ZnodePath Directory);
}
