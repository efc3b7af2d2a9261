using System.CommandLine;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal sealed class SetCommand : CliCommand
{
    private readonly Argument<string> _path = ZnodeOptions.Path();
    private readonly ValueInput _value = new();
    private readonly Option<int?> _version = ZnodeOptions.IfVersion();
    private readonly Option<bool> _create = ZnodeOptions.Flag("--create", "Create the znode and its parents if they do not exist.", "-p");

    public SetCommand()
        : base(
            "set",
            "Replace the value of a znode.",
            "coordination set /app/greeting \"good morning\"",
            "coordination set /values/visits 0 --int64",
            "coordination set /app/logo --file logo.png --create") => AddAll([_path, .. _value.Symbols, _version, _create]);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodeOptions.RejectCombination(call, _version, _create);
        ZnodePath path = call.ResolvePath(call.Get(_path));
        byte[] value = await _value.ReadAsync(call, cancellationToken) ?? await ReadPipedAsync(call, cancellationToken);
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        await ProtectNumberAsync(call, client, path, value, cancellationToken);
        ZnodeStat stat;
        try
        {
            stat = await client.SetAsync(path, value, call.Get(_version), cancellationToken);
        }
        catch (ZnodeNotFoundException e)
        {
            stat = call.Get(_create)
                ? await CreateAsync(call, client, path, value, cancellationToken)
                : throw new CliException(ExitCodes.NotFound, $"The znode {path} does not exist. To create it, pass --create.", e);
        }

        call.Output.Result(new ZnodeJson(path.Value).WithStat(stat));
        return ExitCodes.Success;
    }

    private static async Task<ZnodeStat> CreateAsync(
        Invocation call, CoordinationClient client, ZnodePath path, byte[] value, CancellationToken cancellationToken)
    {
        try
        {
            return (await NewZnode.CreateAsync(call, path, value, new() { PersistentParents = true }, cancellationToken)).Stat;
        }
        catch (ZnodeExistsException)
        {
            return await client.SetAsync(path, value, cancellationToken: cancellationToken);
        }
    }

    private async Task ProtectNumberAsync(
        Invocation call, CoordinationClient client, ZnodePath path, byte[] value, CancellationToken cancellationToken)
    {
        try
        {
            if (_value.IsBase64(call) || await client.TryGetAsync(path, cancellationToken) is not { } old)
                return;

            if (_value.IsNumber(call))
                BinaryNumber.RejectOtherSize(old, value.Length);
            else
                BinaryNumber.RejectText(old, value);
        }
        catch (AccessDeniedException)
        {
            // Writing does not need the permission to read.
        }
    }

    // Empty input is refused, so that an unset shell variable does not erase the value.
    private async Task<byte[]> ReadPipedAsync(Invocation call, CancellationToken cancellationToken) =>
        !call.InShell && !call.Terminal.IsInputTerminal && await _value.ReadFileAsync(call, "-", cancellationToken) is [_, ..] piped
            ? piped
            : throw CliException.Usage(
                "The value is missing. Give it as an argument, with --file or through a pipe. For an empty value, pass \"\".");
}
