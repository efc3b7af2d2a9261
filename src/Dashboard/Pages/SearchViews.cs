using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>The views that list matching znodes from a whole subtree: search results and configuration keys.</summary>
internal sealed class SearchViews(ZnodeReader reader, BackgroundWork work, ApplicationScans applications, ZnodePath configurationPath)
{
    private const int MaxScans = 8;
    private const int MaxResults = 1000;
    private const int MaxSections = 30;

    /// <summary>The most keys to list. It equals the most znodes that a configuration source loads.</summary>
    private const int MaxKeys = 50_000;

    private static readonly TimeSpan StillViewed = TimeSpan.FromSeconds(2);

    private readonly IdleCache<Scan<ZnodePath>> _scans = new(work, MaxScans);
    private readonly IdleCache<Scan<RootStatus>> _rollouts = new(work, MaxScans);
    private readonly ConfigurationKeyList _keys = new(reader);

    public async Task<JsonObject?> SearchAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        ZnodePath root = request.Path ?? request.App;
        SearchTerms terms = request.Search;
        if (terms.Text.Length == 0)
            throw new RequestRejectedException(StatusCodes.Status400BadRequest, "Enter the text to search for.");

        PathScan Create() => new(reader, root, (batch, token) => MatchAsync(batch, terms, token), MaxResults) { Repeats = false };
        if (await ScanAsync((root, terms), Create, cancellationToken) is not { } scan)
            return null;

        return new()
        {
            ["path"] = root.Value,
            ["scan"] = ViewJson.Progress(scan),
            ["time"] = scan.Time.ToUnixTimeMilliseconds(),
            ["results"] = request.PageOf(scan.Items).ToJson(path =>
                new JsonObject { ["path"] = path.Value, ["foundIn"] = NameMatches(path, terms) ? "name" : "value" }),
        };
    }

    public async Task<JsonObject?> ConfigurationAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        ZnodePath root = request.Path ?? ApplicationMap.Join(request.App, configurationPath);
        PathScan Create() => new(reader, root, (batch, _) => batch.Where(znode => IsKey(znode, root)).ToAsyncEnumerable(), MaxKeys);
        if (await ScanAsync(root, Create, cancellationToken) is not { } scan)
            return null;

        ScanState<RootStatus>? rollouts = await _rollouts.GetOrAdd(root, idle => new RolloutScan(reader.Client, root, applications).Start(work, idle))
            .GetAsync(cancellationToken);
        return new()
        {
            ["path"] = root.Value,
            ["scan"] = ViewJson.Progress(scan),
            ["sections"] = ViewJson.List(Sections(scan.Items, root).Select(static section => (JsonNode)section)),
            ["roots"] = ViewJson.List(rollouts?.Items.Select(static status => status.ToJson()) ?? []),
            ["keys"] = await _keys.DescribeAsync(request, root, scan.Items, cancellationToken),
        };
    }

    /// <summary>Discards the instances' states after a write, because "applied" would refer to the previous values.</summary>
    public void ForgetRollouts() => _rollouts.Clear();

    /// <summary>Matches the search text against the znode's name, or against its whole path if the text contains a slash.</summary>
    private static bool NameMatches(ZnodePath path, SearchTerms terms) =>
        (terms.Text.Contains('/', StringComparison.Ordinal) ? path.Value : path.Name).Contains(terms.Text, StringComparison.OrdinalIgnoreCase);

    private static bool IsKey(Znode znode, ZnodePath root) =>
        (znode.Stat.DataLength > 0 || (znode.Stat.NumChildren == 0 && znode.Path != root)) && !RolloutPaths.IsReserved(znode.Path);

    private static int PrefixLength(ZnodePath root) => root.IsRoot ? 1 : root.Value.Length + 1;

    private static IEnumerable<string> Sections(IEnumerable<ZnodePath> keys, ZnodePath root) => (
        from key in keys
        where key != root
        let end = key.Value.IndexOf('/', PrefixLength(root))
        where end > 0
        select key.Value[..end]).Distinct(StringComparer.Ordinal).Take(MaxSections);

    private Task<ScanState<ZnodePath>?> ScanAsync(object key, Func<PathScan> create, CancellationToken cancellationToken) =>
        _scans.TryGetOrAdd(key, idle => create().Start(work, idle), StillViewed)?.GetAsync(cancellationToken)
            ?? throw new RequestRejectedException(StatusCodes.Status503ServiceUnavailable, $"{MaxScans} other searches are open. This one starts when one of them is closed.");

    private IAsyncEnumerable<Znode> MatchAsync(List<Znode> batch, SearchTerms terms, CancellationToken cancellationToken) =>
        (terms.InValues ? reader.WithDataAsync(batch, int.MaxValue, cancellationToken) : batch.ToAsyncEnumerable()).Where(znode =>
            NameMatches(znode.Path, terms)
            || (!znode.Data.IsEmpty && StoredValue.From(znode.Data).Text?.Contains(terms.Text, StringComparison.OrdinalIgnoreCase) == true));
}
