using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>The views that list matching znodes from a whole subtree: search results and configuration keys.</summary>
internal sealed class SearchViews(ZnodeReader reader, BackgroundWork work, ZnodePath configurationPath)
{
    private const int MaxScans = 8;
    private const int MaxResults = 1000;
    private const int MaxSections = 30;
    private const int MaxPreviewBytes = 16 * 1024;

    /// <summary>A configuration source does not load more znodes than this.</summary>
    private const int MaxKeys = 50_000;

    private static readonly TimeSpan StillViewed = TimeSpan.FromSeconds(2);

    private readonly IdleCache<Scan<ZnodePath>> _scans = new(work, MaxScans);

    public async Task<JsonObject?> SearchAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        ZnodePath root = request.Path ?? ZnodePath.Root;
        SearchTerms terms = request.Search;
        if (terms.Text.Length == 0)
            throw new RefusalException(StatusCodes.Status400BadRequest, "Enter the text to search for.");

        PathScan Create() => new(reader, root, (batch, token) => MatchAsync(batch, terms, token), MaxResults, repeats: false);
        if (await ScanAsync((root, terms), Create, cancellationToken) is not { } scan)
            return null;

        return new()
        {
            ["path"] = root.Value,
            ["scan"] = ViewJson.Progress(scan),
            ["results"] = request.PageOf(scan.Items).ToJson(path =>
                new JsonObject { ["path"] = path.Value, ["foundIn"] = NameMatches(path, terms) ? "name" : "value" }),
        };
    }

    public async Task<JsonObject?> ConfigurationAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        ZnodePath root = request.Path ?? configurationPath;
        PathScan Create() => new(reader, root, (batch, _) => batch.Where(znode => IsKey(znode, root)).ToAsyncEnumerable(), MaxKeys, repeats: true);
        if (await ScanAsync(root, Create, cancellationToken) is not { } scan)
            return null;

        ListPage<ZnodePath> page = request.Filter.Length == 0
            ? request.PageOf(scan.Items)
            : request.PageOf([.. scan.Items.Where(path => request.Matches(KeyOf(path, root)))]);
        List<JsonNode> keys = [];
        await foreach (Znode znode in reader.WithDataAsync(await reader.StatAsync(page.Items, cancellationToken), MaxPreviewBytes, cancellationToken))
            keys.Add(DescribeKey(znode, root));

        return new()
        {
            ["path"] = root.Value,
            ["scan"] = ViewJson.Progress(scan),
            ["sections"] = ViewJson.List(Sections(scan.Items, root).Select(static section => (JsonNode)section)),
            ["keys"] = page.ToJson(keys),
        };
    }

    /// <summary>A search that contains a slash applies to the whole path.</summary>
    private static bool NameMatches(ZnodePath path, SearchTerms terms) =>
        (terms.Text.Contains('/', StringComparison.Ordinal) ? path.Value : path.Name).Contains(terms.Text, StringComparison.OrdinalIgnoreCase);

    private static bool IsKey(Znode znode, ZnodePath root) => znode.Stat.DataLength > 0 || (znode.Stat.NumChildren == 0 && znode.Path != root);

    private static int PrefixLength(ZnodePath root) => root.IsRoot ? 1 : root.Value.Length + 1;

    private static string KeyOf(ZnodePath path, ZnodePath root) =>
        path == root ? path.Value : path.Value[PrefixLength(root)..].Replace('/', ':');

    private static IEnumerable<string> Sections(IEnumerable<ZnodePath> keys, ZnodePath root) => (
        from key in keys
        where key != root
        let end = key.Value.IndexOf('/', PrefixLength(root))
        where end > 0
        select key.Value[..end]).Distinct(StringComparer.Ordinal).Take(MaxSections);

    private static JsonObject DescribeKey(Znode znode, ZnodePath root)
    {
        bool isUnread = ZnodeReader.IsDenied(znode) || znode.Data.Length < znode.Stat.DataLength;
        bool isLarge = znode.Stat.DataLength > MaxPreviewBytes;
        string? text = isUnread ? null : StoredValue.From(znode.Data).Text;
        string? label = text switch
        {
            null => isLarge ? "large value" : isUnread ? "no permission" : "binary",
            _ when ValueCheck.LooksLikeDocument(text) => "JSON document",
            _ => text.Length > 0 && Secrets.MayBeSecret(znode.Path, text) ? "hidden" : null,
        };
        return new()
        {
            ["path"] = znode.Path.Value,
            ["key"] = ViewJson.Clip(KeyOf(znode.Path, root)),
            ["version"] = znode.Stat.Version,
            ["modified"] = znode.Stat.Mtime,
            ["isText"] = text is not null || isLarge,
            ["label"] = label,
            ["size"] = label is "hidden" or "no permission" ? null : znode.Stat.DataLength,
            ["preview"] = label is null ? ViewJson.Clip(text!) : null,
        };
    }

    private Task<ScanState<ZnodePath>?> ScanAsync(object key, Func<PathScan> create, CancellationToken cancellationToken) =>
        _scans.TryGetOrAdd(key, idle => create().Start(work, idle), StillViewed)?.GetAsync(cancellationToken)
            ?? throw new RefusalException(StatusCodes.Status503ServiceUnavailable, $"{MaxScans} other searches are open. This one starts when one of them is closed.");

    private IAsyncEnumerable<Znode> MatchAsync(List<Znode> batch, SearchTerms terms, CancellationToken cancellationToken) =>
        (terms.InValues ? reader.WithDataAsync(batch, int.MaxValue, cancellationToken) : batch.ToAsyncEnumerable()).Where(znode =>
            NameMatches(znode.Path, terms)
            || (!znode.Data.IsEmpty && StoredValue.From(znode.Data).Text?.Contains(terms.Text, StringComparison.OrdinalIgnoreCase) == true));
}
