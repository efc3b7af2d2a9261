using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Znodes;

internal sealed class GetCommand : CliCommand
{
    private readonly Argument<string> _path = ZnodeOptions.Path();
    private readonly Option<bool> _base64 = ZnodeOptions.Flag("--base64", "Print the value as Base64.");

    public GetCommand()
        : base("get", "Print the value of a znode.", "coordination get /app/greeting", "coordination get /app/logo --base64") =>
        AddAll(_path, _base64);

    public override string Remarks => """
        A pipe or file receives the exact bytes, without a final line break.
        A terminal shows control characters as escapes, and a binary value as a hex dump.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        Znode znode = await client.TryGetAsync(path, cancellationToken) ?? throw new ZnodeNotFoundException(path);
        ZnodeJson json = new ZnodeJson(path.Value).WithStat(znode.Stat);
        if (call.Get(_base64))
        {
            string base64 = Convert.ToBase64String(znode.Data.Span);
            call.Output.Result(json with { Base64 = base64 }, base64);
        }
        else if (call.Json)
        {
            call.Output.Json(json.WithValue(znode.Data));
        }
        else
        {
            call.Output.Value(znode.Data.Span);
            if (call.Terminal.IsOutputTerminal && QueueSurvey.Unwrap(znode) is not null)
                call.Output.Note("This is a queue item. To print its content without the envelope, use 'coordination queues get'.");

            // In a shell script's output, add a line break so that the next command's result starts on a new line.
            if (call.InShell && !call.Terminal.IsOutputTerminal && znode.Data.Span is not [.., (byte)'\n'])
                call.Output.Line();
        }

        return ExitCodes.Success;
    }
}
