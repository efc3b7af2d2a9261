using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal sealed class StatCommand : CliCommand
{
    private readonly Argument<string> _path = ZnodeOptions.Path();

    public StatCommand()
        : base("stat", "Show the versions, times and size of a znode.", "coordination stat /app") => Add(_path);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        var stat = new StatJson(await client.ExistsAsync(path, cancellationToken) ?? throw new ZnodeNotFoundException(path));
        (string Name, object Value)[] fields =
        [
            ("path", path), ("czxid", stat.Czxid), ("mzxid", stat.Mzxid), ("pzxid", stat.Pzxid), ("ctime", stat.Ctime), ("mtime", stat.Mtime),
            ("version", stat.Version), ("cversion", stat.Cversion), ("aversion", stat.Aversion),
            ("ephemeralOwner", stat.EphemeralOwner ?? "none"), ("dataLength", stat.DataLength), ("numChildren", stat.NumChildren),
        ];
        call.Output.Result(new ZnodeJson(path.Value) { Stat = stat }, fields.Select(static field => $"{field.Name,-16}{field.Value}"));
        return ExitCodes.Success;
    }
}
