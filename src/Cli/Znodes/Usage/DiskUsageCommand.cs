using System.CommandLine;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal sealed class DiskUsageCommand : CliCommand
{
    private readonly Argument<string?> _path = ZnodeOptions.OptionalPath();
    private readonly Option<int?> _depth =
        ZnodeOptions.Number("--depth", "The number of levels to list under the path. The default is 1.", 0, "-d");

    public DiskUsageCommand()
        : base("du", "Show the size of each subtree, largest first.", "coordination du", "coordination du /app --depth 2") =>
            AddAll(_path, _depth);

    public override string Remarks => "The size is that of the values, as a quota counts it. The command sends one request for each znode.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path) ?? ".");
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        SubtreeSizes sizes;
        using (ProgressLine progress = call.Output.Progress("Counting"))
            sizes = await SubtreeSizes.MeasureAsync(client, path, call.Get(_depth) ?? 1, long.MaxValue, progress, cancellationToken);

        if (call.Json)
        {
            call.Output.Json(new JsonArray([.. sizes.Subtrees.Select(static size =>
                new JsonObject { ["path"] = size.Path.Value, ["znodes"] = size.Znodes, ["bytes"] = size.Bytes })]));
        }
        else
        {
            call.Output.Table(
                ["SIZE", "ZNODES", "PATH"],
                sizes.Subtrees.Select(
                    static IReadOnlyList<string?> (size) => [Formats.Bytes(size.Bytes), Invariant($"{size.Znodes:N0}"), size.Path.Value]));
        }

        return ZnodeOptions.ReportUnreadable(sizes.Unreadable);
    }
}
