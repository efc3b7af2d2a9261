using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

/// <summary>Lists the children of a znode.</summary>
internal sealed class ListCommand : CliCommand
{
    private readonly Argument<string?> _path = new("path") { Description = "The znode. The default is /.", Arity = ArgumentArity.ZeroOrOne };

    public ListCommand()
        : base("ls", "List the children of a znode.", "coordination ls /app") => Add(_path);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path) ?? ".");
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        string[] names = [.. (await client.GetChildrenAsync(path, cancellationToken)).Names.Order(StringComparer.Ordinal)];
        call.Output.Result(names, names);
        return ExitCodes.Success;
    }
}
