using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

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
        string? mismatch = await FindMismatchAsync(call, client, path, value, cancellationToken);
        ZnodeStat stat;
        try
        {
            stat = await client.SetAsync(path, value, call.Get(_version), cancellationToken);
        }
        catch (ZnodeNotFoundException e)
        {
            stat = call.Get(_create)
                ? await CreateAsync(client, path, value, cancellationToken)
                : throw new CliException(ExitCodes.NotFound, $"The znode {path} does not exist. To create it, pass --create.", e);
            await OpenZnodeWarning.WarnAsync(call, [path], cancellationToken);
        }

        if (mismatch is not null)
            call.Output.Warning(mismatch);
        call.Output.Result(new ZnodeJson(path.Value).WithStat(stat));
        return ExitCodes.Success;
    }

    private static async Task<ZnodeStat> CreateAsync(
        CoordinationClient client, ZnodePath path, byte[] value, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.CreateAsync(path, value, new() { PersistentParents = true }, cancellationToken)).Stat;
        }
        catch (ZnodeExistsException)
        {
            return await client.SetAsync(path, value, cancellationToken: cancellationToken);
        }
    }

    /// <summary>Checks whether a number replaces a binary number in another format, which a counter would misread or reject.</summary>
    private async Task<string?> FindMismatchAsync(
        Invocation call, CoordinationClient client, ZnodePath path, byte[] value, CancellationToken cancellationToken)
    {
        bool isBinary = _value.IsNumber(call);
        if (!isBinary && (_value.IsBase64(call) || !ValueFormat.IsDigits(value)))
            return null;

        try
        {
            return await client.TryGetAsync(path, cancellationToken) is { } old ? BinaryNumber.DescribeMismatch(old, value, isBinary) : null;
        }
        catch (AccessDeniedException)
        {
            // Writing does not need the permission to read.
            return null;
        }
    }

    // Empty input is refused, so that an unset shell variable does not erase the value.
    private async Task<byte[]> ReadPipedAsync(Invocation call, CancellationToken cancellationToken) =>
        !call.InShell && !call.Terminal.IsInputTerminal && await _value.ReadFileAsync(call, "-", cancellationToken) is [_, ..] piped
            ? piped
            : throw CliException.Usage(
                "The value is missing. Give it as an argument, with --file or through a pipe. For an empty value, pass \"\".");
}
