using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Znodes;

internal sealed class TreeCommand : CliCommand
{
    private readonly Argument<string?> _path = ZnodeOptions.OptionalPath();
    private readonly Option<int?> _depth = ZnodeOptions.Depth();
    private readonly Option<bool> _values = ZnodeOptions.Flag("--values", "Show the values too.", "-v");

    public TreeCommand()
        : base("tree", "Show a subtree.", "coordination tree /app --values", "coordination tree / --depth 2") =>
            AddAll(_path, _depth, _values);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path) ?? ".");
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        var options = new WalkOptions { MaxDepth = call.Get(_depth), ReadData = call.Get(_values), AllowUnreadable = true };
        List<WalkedZnode> all = await SubtreeWalker.ReadAllAsync(client, path, options, call.Output, cancellationToken);

        // The JSON output is a flat list, because a znode tree can be deeper than JSON parsers allow.
        call.Output.Result(all.Select(znode => ToJson(znode, options)), Draw(all, options));
        return ZnodeOptions.ReportUnreadable(all);
    }

    private static ZnodeJson ToJson(WalkedZnode znode, WalkOptions options)
    {
        var json = new ZnodeJson(znode.Path.Value);
        return !znode.IsReadable ? json : (options.ReadData ? json.WithValue(znode.Data) : json).WithStat(znode.Stat);
    }

    private static IEnumerable<string> Draw(List<WalkedZnode> all, WalkOptions options)
    {
        Dictionary<ZnodePath, ZnodePath> lastChild = [];
        foreach (WalkedZnode znode in all.Skip(1))
            lastChild[znode.Path.Parent] = znode.Path;

        yield return all[0].Path + Details(all[0], options);
        string indent = "";
        foreach (WalkedZnode znode in all.Skip(1))
        {
            bool isLast = lastChild[znode.Path.Parent] == znode.Path;
            indent = indent[..(4 * (znode.Depth - 1))];
            yield return $"{indent}{(isLast ? "└── " : "├── ")}{znode.Path.Name}{Details(znode, options)}";
            indent += isLast ? "    " : "│   ";
        }
    }

    private static string Preview(WalkedZnode znode) => QueueSurvey.Unwrap(new(znode.Path, znode.Data, znode.Stat)) switch
    {
        null => SafeText.Preview(znode.Data.Span),
        var all => $"{SafeText.Preview(all[0].Span)} (queue item{(all.Count > 1 ? $" with {Formats.Count(all.Count, "element")}" : "")})",
    };

    private static string Details(WalkedZnode znode, WalkOptions options) =>
        (znode.Data.IsEmpty ? "" : $" = {Preview(znode)}")
        + (znode.IsEphemeral ? " (ephemeral)" : "")
        + (znode.IsReadable ? "" : " (access denied)")
        + (znode.Depth == options.MaxDepth && znode.Stat.NumChildren is > 0 and var count
            ? Invariant($" ({count:N0} {(count == 1 ? "child" : "children")})")
            : "");
}
