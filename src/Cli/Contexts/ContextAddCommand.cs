using System.CommandLine;
using Coordination.Server.Storage;

namespace Coordination.Cli.Contexts;

/// <summary>Saves the connection options of the command line under a name.</summary>
internal sealed class ContextAddCommand : CliCommand
{
    private readonly Argument<string> _name = new("name") { Description = "The name of the new context." };
    private readonly Option<string> _from =
        new("--from") { Description = "Start from this context or context file.", HelpName = "name|file" };
    private readonly Option<bool> _savePassword = new("--save-password")
    {
        Description = "Store the password in the context's file, which only you can read.",
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<bool> _use = new("--use") { Description = "Make it the current context.", Arity = ArgumentArity.Zero };
    private readonly Option<bool> _overwrite =
        new("--overwrite") { Description = "Replace a context of this name.", Arity = ArgumentArity.Zero };

    public ContextAddCommand()
        : base(
            "add",
            "Save the connection options as a context.",
            "coordination context add prod --server zk1:2281,zk2:2281 --tls-ca ca.pem --user ann --save-password --use",
            "coordination context add staging --from ensemble/context.json") => AddAll(_name, _from, _savePassword, _use, _overwrite);

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string name = call.Get(_name);
        if (call.Connection.Request.App is not null)
            throw CliException.Usage("A context cannot store --app. Pass it to each command, or use --from with the application's context.json.");

        var store = new ContextStore(call.Terminal);
        string file = store.FileOf(name);
        if (File.Exists(file) && !call.Get(_overwrite))
            throw new CliException(ExitCodes.Conflict, $"The context '{name}' already exists. To replace it, pass --overwrite.");

        ConnectionContext context = call.Connection.Request.Flags;
        if ((call.Get(_from) ?? call.Connection.Request.Context) is { } source)
            context = context.Over(await store.ReadAsync(source, cancellationToken));
        if (context.Server is null)
            throw CliException.Usage("A context needs servers. Pass --server or --from.");

        ClientSettings.Validate(context);
        AdminHttp.ParseUrls(context);
        await ClientSettings.CreateClient(
            ClientSettings.ToOptions(new() { Server = context.Server, MaxRequestSize = context.MaxRequestSize })).DisposeAsync();
        if (call.Get(_savePassword))
            context = context with { Password = await ReadPasswordAsync(call, context, cancellationToken), PasswordFile = null };
        context.WithFiles(static path => PathAccess.FileExists(path) ? path : throw CliException.Usage($"The file {path} does not exist."));

        ContextFile.Write(file, context);
        if (call.Get(_use))
            store.Current = name;
        bool isCurrent = store.Current == name;
        call.Output.Result(
            new { Name = name, File = file, Current = isCurrent },
            $"Saved the context '{name}'. "
                + (isCurrent ? "Commands now use it." : $"Pass --context {name}, or run 'coordination context use {name}'."));
        if (isCurrent)
            ContextUseCommand.WarnIfOverridden(call);
        return ExitCodes.Success;
    }

    private static async Task<string> ReadPasswordAsync(Invocation call, ConnectionContext context, CancellationToken cancellationToken)
    {
        if (context.User is null)
            throw CliException.Usage("--save-password needs --user.");

        ConnectionContext environment = ConnectionOptions.FromEnvironment(call.Terminal);
        ConnectionContext secrets = context.Over(new() { Password = environment.Password, PasswordFile = environment.PasswordFile });
        return await Connection.ReadPasswordAsync(secrets, call.Terminal, call.Output, cancellationToken);
    }
}
