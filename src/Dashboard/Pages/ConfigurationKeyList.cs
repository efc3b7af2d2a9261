using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Dashboard;

/// <summary>Builds the JSON for one page of configuration keys, with a preview of each value that is safe to show.</summary>
internal sealed class ConfigurationKeyList(ZnodeReader reader)
{
    private const int MaxPreviewBytes = 16 * 1024;

    public async Task<JsonObject> DescribeAsync(ViewRequest request, ZnodePath root, IReadOnlyList<ZnodePath> paths, CancellationToken cancellationToken)
    {
        Dictionary<ZnodePath, Znode> holders =
            await ReadAsync(paths.Where(KeyRow.HoldsExtraKeys).Take(ZnodeReader.BatchSize), int.MaxValue, cancellationToken);
        IEnumerable<KeyRow> rows = paths.SelectMany(path => holders.GetValueOrDefault(path) is { } holder && KeyRow.ExtraKeysOf(holder) is { } keys
            ? keys.OrderBy(static pair => pair.Key, StringComparer.Ordinal).Select(pair => new KeyRow(path, pair))
            : [new KeyRow(path)]);
        ListPage<KeyRow> page = request.PageOf<KeyRow>([.. rows.Where(row => request.Filter.Length == 0 || request.Matches(row.KeyUnder(root)))]);

        Dictionary<ZnodePath, Znode> znodes = await ReadAsync(page.Items.Select(static row => row.Path).Distinct(), MaxPreviewBytes, cancellationToken);
        return page.ToJson(page.Items.Where(row => znodes.ContainsKey(row.Path)).Select(row => Describe(row, znodes[row.Path], root)));
    }

    private static JsonObject Describe(KeyRow row, Znode znode, ZnodePath root)
    {
        bool isUnread = ZnodeReader.IsDenied(znode) || znode.Data.Length < znode.Stat.DataLength;
        bool isLarge = znode.Stat.DataLength > MaxPreviewBytes;
        string? text = row.Extra is { } extra ? extra.Value ?? "" : isUnread ? null : StoredValue.From(znode.Data).Text;
        string? label = text switch
        {
            null => isLarge ? "large value" : isUnread ? "no permission" : "binary",
            _ when row.Extra is { Value: null } => "null",
            _ when ValueCheck.LooksLikeDocument(text) => "JSON document",
            _ => Secrets.MayBeSecret(row.Extra is null ? znode.Path.Value : $"{znode.Path.Parent}/{row.Extra.Value.Key}", text)
                ? "hidden"
                : null,
        };
        return new()
        {
            ["path"] = znode.Path.Value,
            ["key"] = ViewJson.Clip(row.KeyUnder(root)),
            ["extraKey"] = row.Extra?.Key,
            ["version"] = znode.Stat.Version,
            ["modified"] = znode.Stat.Mtime,
            ["isText"] = text is not null || isLarge,
            ["label"] = label,
            ["size"] = label is "hidden" or "no permission" || row.Extra is not null ? null : znode.Stat.DataLength,
            ["preview"] = label is null ? ViewJson.Clip(text!) : null,
        };
    }

    private async Task<Dictionary<ZnodePath, Znode>> ReadAsync(IEnumerable<ZnodePath> paths, int maxBytes, CancellationToken cancellationToken) =>
        await reader.WithDataAsync(await reader.StatAsync(paths, cancellationToken), maxBytes, cancellationToken)
            .ToDictionaryAsync(static znode => znode.Path, cancellationToken: cancellationToken);
}
