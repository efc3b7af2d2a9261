using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

/// <summary>Prints the value of a znode.</summary>
internal sealed class GetCommand : CliCommand
{
    private readonly Argument<string> _path = new("path") { Description = "The znode." };

    public GetCommand()
        : base("get", "Print the value of a znode.", "coordination get /app/greeting") => Add(_path);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        Znode znode = await client.TryGetAsync(path, cancellationToken) ?? throw new ZnodeNotFoundException(path);
        if (call.Json)
            call.Output.Json(new { Path = path, Value = SafeText.AsText(znode.Data.Span) });
        else
            call.Output.Value(znode.Data.Span);
        return ExitCodes.Success;
    }
}
