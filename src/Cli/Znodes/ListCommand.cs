using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal sealed class ListCommand : CliCommand
{
    private readonly Argument<string?> _path = ZnodeOptions.OptionalPath();
    private readonly Option<bool> _long = ZnodeOptions.Flag("--long", "Show each znode's size, children, version and time.", "-l");
    private readonly Option<bool> _recursive = ZnodeOptions.Flag("--recursive", "List the full paths of all descendants.", "-r", "-R");

    public ListCommand()
        : base("ls", "List the children of a znode.", "coordination ls /app", "coordination ls -l \"/app/feature flags\"") =>
        AddAll(_path, _long, _recursive);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path) ?? ".");
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        bool recursive = call.Get(_recursive);
        if (!recursive && !call.Get(_long))
        {
            string[] names = [.. (await client.GetChildrenAsync(path, cancellationToken)).Names.Order(StringComparer.Ordinal)];
            call.Output.Result(names, names);
            return ExitCodes.Success;
        }

        var options = new WalkOptions { MaxDepth = recursive ? null : 1, AllowUnreadable = true };
        List<WalkedZnode> all = await SubtreeWalker.ReadAllAsync(client, path, options, call.Output, cancellationToken);
        List<WalkedZnode> listed = all[1..];
        if (!call.Get(_long))
        {
            string[] paths = [.. listed.Select(static znode => znode.Path.Value)];
            call.Output.Result(paths, paths);
        }
        else if (call.Json)
        {
            call.Output.Json(
                listed.Select(static z => new ZnodeJson(z.Path.Value) { Name = z.Path.Name, Stat = z.IsReadable ? new(z.Stat) : null }));
        }
        else
        {
            call.Output.Table(["Name", "Bytes", "Children", "Version", "Modified", "Session"], listed.Select(znode => Row(znode, recursive)));
        }

        return ZnodeOptions.ReportUnreadable(all);
    }

    private static string?[] Row(WalkedZnode znode, bool fullPath)
    {
        var stat = new StatJson(znode.Stat);
        string name = fullPath ? znode.Path.Value : znode.Path.Name;
        return znode.IsReadable
            ? [name, Invariant($"{stat.DataLength}"), Invariant($"{stat.NumChildren}"), Invariant($"{stat.Version}"), stat.Mtime, stat.EphemeralOwner]
            : [name, "?", "?", "?", "?", "?"];
    }
}
