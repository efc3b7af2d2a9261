using System.Diagnostics;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Dashboard;

/// <summary>One znode with its value, ACL and a page of its children.</summary>
internal sealed class ZnodeViews(ZnodeReader reader, InheritanceStatus inheritance, BackgroundWork work)
{
    private const int LargeChildCount = 1000;
    private const int MaxLargeLists = 4;

    private static readonly Permissions[] EachPermission =
        [Permissions.Read, Permissions.Write, Permissions.Create, Permissions.Delete, Permissions.Admin];

    private readonly IdleCache<ChildList> _largeLists = new(work, MaxLargeLists);

    public async Task<JsonObject?> ValueAsync(ViewRequest request, CancellationToken cancellationToken) =>
        new() { ["value"] = await ReadValueAsync(request.Path ?? request.App, request.Item, cancellationToken) };

    public async Task<JsonObject?> ZnodeAsync(ViewRequest request, CancellationToken cancellationToken)
    {
        ZnodePath path = request.Path ?? request.App;
        var view = new JsonObject { ["path"] = path.Value };
        if (await reader.StatAsync(path, cancellationToken) is not { Stat: var stat } znode)
            return view;

        view["isDenied"] = ZnodeReader.IsDenied(znode);
        view["stat"] = Describe(stat);
        view["value"] = await ReadValueAsync(path, extraKey: null, cancellationToken);
        EffectiveAcl acl = await new AclTree(reader.Client).FindAsync(path, cancellationToken);
        IReadOnlyList<Acl>? entries = acl.IsUnreadable ? null : acl.Entries;
        view["acl"] = Describe(acl.Owner == path ? entries : Acl.Open);
        if (!acl.IsOpen && acl.Owner != path)
        {
            InheritanceStatus.Sample servers = await inheritance.GetAsync(cancellationToken);
            view["governing"] = new JsonObject
            {
                ["path"] = acl.Owner.Value,
                ["acl"] = Describe(entries),
                ["notEnforcedBy"] = ViewJson.List(servers.NotEnforcing.Select(static server => (JsonNode)server)),
                ["unanswered"] = ViewJson.List(servers.Unanswered.Select(static server => (JsonNode)server)),
            };
        }

        ChildList list = stat.NumChildren < LargeChildCount ? new(reader, path) : _largeLists.GetOrAdd(path, _ => new(reader, path));
        IReadOnlyList<string>? names = await list.GetAsync(stat, work.Stopping).WaitAsync(cancellationToken);
        if (names is null)
        {
            view["childrenProblem"] = reader.CanList(path, stat.NumChildren)
                ? "The dashboard has no permission to list the children."
                : "The list of children may exceed the client's MaxReplySize, so the dashboard does not read it.";
        }

        ListPage<string> page = request.PageOf(names is null ? [] : request.Filter.Length == 0 ? names : [.. names.Where(request.Matches)]);
        view["children"] = page.ToJson((await reader.StatAsync(TreeWalk.Children(path, page.Items), cancellationToken)).Select(DescribeChild));
        return view;
    }

    private static JsonObject DescribeChild(Znode child) => new()
    {
        ["name"] = child.Path.Name,
        ["children"] = ZnodeReader.IsDenied(child) ? null : child.Stat.NumChildren,
        ["size"] = ZnodeReader.IsDenied(child) ? null : child.Stat.DataLength,
        ["isEphemeral"] = child.Stat.EphemeralOwner != 0,
    };

    private static JsonObject Describe(ZnodeStat stat) => new()
    {
        ["created"] = ViewJson.Hex(stat.Czxid),
        ["createdAt"] = stat.Ctime,
        ["modified"] = ViewJson.Hex(stat.Mzxid),
        ["modifiedAt"] = stat.Mtime,
        ["version"] = stat.Version,
        ["childrenVersion"] = stat.Cversion,
        ["aclVersion"] = stat.Aversion,
        ["owner"] = stat.EphemeralOwner == 0 ? null : ViewJson.Hex(stat.EphemeralOwner),
        ["size"] = stat.DataLength,
        ["children"] = stat.NumChildren,
    };

    private async Task<JsonObject?> ReadValueAsync(ZnodePath path, string? extraKey, CancellationToken cancellationToken)
    {
        try
        {
            if (await reader.Client.TryGetAsync(path, cancellationToken) is not { } znode)
                return null;

            var value = StoredValue.From(znode.Data);
            if (extraKey is not null)
            {
                if (KeyRow.ExtraKeysOf(znode) is not { } keys || !keys.TryGetValue(extraKey, out string? text))
                    return null;
                value = value with { Text = text ?? "" };
            }

            return new()
            {
                ["text"] = value.Text,
                ["hex"] = value.Text is null ? StoredValue.HexDump(znode.Data.Span) : null,
                ["format"] = value.Format,
                ["version"] = znode.Stat.Version,
                ["created"] = ViewJson.Hex(znode.Stat.Czxid),
                ["isEphemeral"] = znode.Stat.EphemeralOwner != 0,
            };
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }

    private static JsonArray? Describe(IReadOnlyList<Acl>? acl) => acl is null ? null : ViewJson.List(acl.Select(static entry => new JsonObject
    {
        ["identity"] = Secrets.IdentityOf(entry),
        ["permissions"] = string.Join(", ", EachPermission.Where(each => entry.Permissions.HasFlag(each))).ToLowerInvariant(),
    }));

    /// <summary>Caches a znode's sorted child names. Even an outdated list is reused for ten times as long as it took to read.</summary>
    private sealed class ChildList(ZnodeReader reader, ZnodePath path)
    {
        private readonly Lock _gate = new();
        private Task<IReadOnlyList<string>?>? _names;
        private (long Pzxid, int AclVersion) _version;
        private long _reuseUntil;

        public Task<IReadOnlyList<string>?> GetAsync(ZnodeStat stat, CancellationToken cancellationToken)
        {
            lock (_gate)
            {
                bool isOutdated = _version != (stat.Pzxid, stat.Aversion) && Stopwatch.GetTimestamp() > Volatile.Read(ref _reuseUntil);
                if (_names is null || (_names.IsCompleted && (isOutdated || !_names.IsCompletedSuccessfully)))
                    (_version, _names) = ((stat.Pzxid, stat.Aversion), ReadAsync(stat.NumChildren, cancellationToken));
                return _names;
            }
        }

        private async Task<IReadOnlyList<string>?> ReadAsync(int children, CancellationToken cancellationToken)
        {
            long start = Stopwatch.GetTimestamp();
            IReadOnlyList<string>? names = await reader.ListAsync(path, children, cancellationToken);
            Volatile.Write(ref _reuseUntil, start + ((Stopwatch.GetTimestamp() - start) * 10));
            return names;
        }
    }
}
