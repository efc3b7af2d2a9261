using System.CommandLine;
using System.Text.Json;

namespace Coordination.Cli.Contexts;

internal static class ContextCommands
{
    public static IEnumerable<Command> All() =>
    [
        new CommandGroup(
            "context",
            "Save connections under a name.",
            new ContextAddCommand(),
            new ContextListCommand(),
            new ContextUseCommand(),
            new ContextShowCommand(),
            new ContextRemoveCommand()),
    ];
}

internal sealed class ContextListCommand : CliCommand
{
    public ContextListCommand()
        : base("list", "List the contexts.", "coordination context list") => Aliases.Add("ls");

    public override bool UsesConnection => false;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        var store = new ContextStore(call.Terminal);
        string? current = store.Current;
        List<Row> rows = [];
        foreach (string name in store.Names)
        {
            try
            {
                ConnectionContext context = await store.ReadAsync(name, cancellationToken);
                rows.Add(new(name, name == current, context.Server, ClientSettings.UsesTls(context), context.User));
            }
            catch (CliException e)
            {
                call.Output.Warning(e.Message);
                rows.Add(new(name, name == current, null, false, null));
            }
        }

        if (call.Json)
            call.Output.Json(rows);
        else if (rows.Count == 0)
            call.Output.Note("There are no contexts. Add one with 'coordination context add NAME --server HOSTS'.");
        else
            call.Output.Table(["Name", "Current", "Server", "TLS", "User"], rows.Select(static row => row.ToCells()));
        return ExitCodes.Success;
    }

    private sealed record Row(string Name, bool Current, string? Server, bool Tls, string? User)
    {
        public string?[] ToCells() => [Name, Current ? "*" : "", Server, Tls ? "yes" : "no", User];
    }
}

/// <summary>Selects the context (a saved set of connection settings) that commands use by default.</summary>
internal sealed class ContextUseCommand : CliCommand
{
    private readonly Argument<string?> _name =
        new("name") { Description = "The context, or a context file.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<bool> _none = new("--none") { Description = "Use no context by default.", Arity = ArgumentArity.Zero };

    public ContextUseCommand()
        : base(
            "use", "Choose the context that commands use by default.", "coordination context use prod", "coordination context use --none") =>
        AddAll(_name, _none);

    public override bool UsesConnection => false;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string? name = call.Get(_name);
        if (name is null != call.Get(_none))
            throw CliException.Usage("Give either the name of a context or --none.");

        var store = new ContextStore(call.Terminal);
        if (name is not null)
        {
            await store.ReadAsync(name, cancellationToken);
            name = ContextStore.IsName(name) ? name : store.Find(name);
        }

        store.Current = name;
        call.Output.Result(new { Current = name }, name is null ? "Commands now use no context." : $"Commands now use the context '{name}'.");
        WarnIfOverridden(call);
        return ExitCodes.Success;
    }

    public static void WarnIfOverridden(Invocation call)
    {
        if (Array.Find(["COORDINATION_CONTEXT", "COORDINATION_SERVER"], v => call.Terminal.Variable(v) is not null) is { } variable)
            call.Output.Warning($"{variable} is set, and takes precedence over the current context.");
    }
}

internal sealed class ContextShowCommand : CliCommand
{
    private const string Mask = "(hidden)";

    private readonly Argument<string?> _name = new("name")
    {
        Description = "The context, or a context file. The default is the settings that a command would use now.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public ContextShowCommand()
        : base("show", "Show a context, without its secrets.", "coordination context show prod") => Add(_name);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ConnectionContext context = call.Get(_name) is { } name
            ? await new ContextStore(call.Terminal).ReadAsync(name, cancellationToken)
            : await call.Connection.GetSettingsAsync(cancellationToken);
        string text = ContextFile.Format(context with
        {
            Server = context.Server ?? Connection.DefaultServer,
            Password = context.Password is null ? null : Mask,
            TlsKeyPassword = context.TlsKeyPassword is null ? null : Mask,
        });
        using JsonDocument json = InputFile.ParseJson(text, "The context");
        call.Output.Result(
            json.RootElement, json.RootElement.EnumerateObject().Select(static setting => $"{setting.Name,-20}{setting.Value}"));
        return ExitCodes.Success;
    }
}

internal sealed class ContextRemoveCommand : CliCommand
{
    private readonly Argument<string> _name = new("name") { Description = "The context." };

    public ContextRemoveCommand()
        : base("rm", "Delete a context.", "coordination context rm prod")
    {
        Add(_name);
        Aliases.Add("remove");
    }

    public override bool UsesConnection => false;

    public override Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string name = call.Get(_name);
        var store = new ContextStore(call.Terminal);

        // FileOf accepts only a context name, not a path, so this command cannot delete a file outside the context store.
        string file = store.FileOf(name);
        store.Find(name);
        if (store.Current == name)
            store.Current = null;
        File.Delete(file);
        call.Output.Result(new { Deleted = name }, $"Deleted the context '{name}'.");
        return Task.FromResult(ExitCodes.Success);
    }
}
