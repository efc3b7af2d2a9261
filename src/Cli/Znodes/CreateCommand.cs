using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Znodes;

internal sealed class CreateCommand : CliCommand
{
    private readonly Argument<string> _path = ZnodeOptions.Path();
    private readonly ValueInput _value = new();
    private readonly Option<bool> _parents = ZnodeOptions.Flag("--parents", "Create missing parents too.", "-p");
    private readonly Option<bool> _sequential = ZnodeOptions.Flag("--sequential", "Append a sequence number to the name.");
    private readonly Option<bool> _ephemeral =
        ZnodeOptions.Flag("--ephemeral", "Delete the znode when the command or the shell exits.", "-e");
    private readonly Option<bool> _container = ZnodeOptions.Flag("--container", "Delete the znode after its last child is deleted.");
    private readonly Option<TimeSpan?> _ttl =
        Formats.DurationOption("--ttl", "Delete the znode when it is childless and unchanged for this long.");
    private readonly Option<string[]> _acl =
        new("--acl") { Description = "An ACL entry, as for 'acl set', instead of the parent's. You can repeat it.", HelpName = "entry" };

    public CreateCommand()
        : base(
            "create",
            "Create a znode.",
            "coordination create -p /app/greeting hello",
            "coordination create /jobs/job- --sequential --file job.json") =>
        AddAll([_path, .. _value.Symbols, _parents, _sequential, _ephemeral, _container, _ttl, _acl]);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path));
        CreateOptions options = ReadOptions(call);
        byte[] value = await _value.ReadAsync(call, cancellationToken) ?? _value.Encode(call, "");
        Znode created;
        try
        {
            created = await NewZnode.CreateAsync(call, path, value, options, cancellationToken);
        }
        catch (ZnodeNotFoundException e)
        {
            throw new CliException(
                ExitCodes.NotFound, $"The parent {ZnodePath.ParentOf(path.Value)} does not exist. To create it, pass --parents.", e);
        }

        call.Output.Result(new ZnodeJson(created.Path.Value).WithStat(created.Stat), created.Path.Value);
        if (call.Get(_ephemeral) && !call.InShell)
            call.Output.Warning(
                "The ephemeral znode is deleted now, because the command exits. To keep it, create it in 'coordination shell'.");
        return ExitCodes.Success;
    }

    private CreateOptions ReadOptions(Invocation call)
    {
        ZnodeOptions.RejectCombination(call, _ephemeral, _container, _ttl);
        ZnodeOptions.RejectCombination(call, _sequential, _container);
        if (call.Get(_sequential) && call.Get(_path).EndsWith('/'))
            throw CliException.Usage($"A sequential znode needs a name prefix, such as {call.Get(_path)}item-.");
        if (call.Get(_ttl) is { TotalMilliseconds: < 1 or >= 1L << 40 })
            throw CliException.Usage("--ttl must be between 1 ms and 34 years.");

        return new()
        {
            Kind = (call.Get(_ephemeral), call.Get(_sequential)) switch
            {
                (true, true) => CreateKind.EphemeralSequential,
                (true, false) => CreateKind.Ephemeral,
                (false, true) => CreateKind.PersistentSequential,
                _ => call.Get(_container) ? CreateKind.Container : CreateKind.Persistent,
            },
            TimeToLive = call.Get(_ttl),
            PersistentParents = call.Get(_parents),
            Acl = call.Get(_acl) is [_, ..] entries ? AclText.ParseNew(entries) : null,
        };
    }
}
