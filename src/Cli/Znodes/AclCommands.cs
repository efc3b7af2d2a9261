using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Znodes;

/// <summary>Prints the ACL of a znode, as <c>acl PATH</c> or <c>acl get PATH</c>.</summary>
internal sealed class AclShowCommand : CliCommand
{
    private readonly Argument<string?> _path = ZnodeOptions.OptionalPath();

    private AclShowCommand(string name, string description, params string[] examples)
        : base(name, description, examples) => Add(_path);

    public static AclShowCommand CreateGroup() =>
        new("acl", "Show or change the ACL of a znode.", "coordination acl /app", "coordination acl set /app auth::cdrwa world:anyone:r")
        {
            new AclShowCommand("get", "Show the ACL of a znode.", "coordination acl get /app"),
            new AclSetCommand(),
            new AclDigestCommand(),
        };

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodePath path = call.ResolvePath(call.Get(_path) ?? ".");
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        ZnodeAcl acl = await client.GetAclAsync(path, cancellationToken);
        var entries = acl.Entries.Select(static entry => new { entry.Scheme, entry.Id, Permissions = AclText.Format(entry.Permissions) });
        call.Output.Result(new { Path = path, acl.Stat.Aversion, Acl = entries }, acl.Entries.Select(AclText.Format));
        return ExitCodes.Success;
    }
}

internal sealed class AclSetCommand : CliCommand
{
    private readonly Argument<string> _path = ZnodeOptions.Path();
    private readonly Argument<string[]> _entries = new("entry") { Description = "scheme:id:permissions", Arity = ArgumentArity.OneOrMore };
    private readonly Option<bool> _recursive = ZnodeOptions.Flag("--recursive", "Change all descendants too.", "-r", "-R");
    private readonly Option<int?> _version = ZnodeOptions.Number("--if-version", "Fail unless the ACL has this version (aversion).", 0);

    public AclSetCommand()
        : base("set", "Replace the ACL of a znode.", "coordination acl set /app auth::cdrwa world:anyone:r --user ann")
    {
        AddAll(_path, _entries, _recursive, _version);
        AddYesOption();
    }

    public override string Remarks => """
        The permissions are c (create children), d (delete children), r (read), w (write) and a (change the ACL).
        The entry auth::cdrwa grants them all to the identities that you are connected with.
        If a configuration key loses a reader, the revisions that still show its old values to that reader are purged.
        A warning names the keys of a configuration section that its ACL does not protect.
        """;

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodeOptions.RejectCombination(call, _recursive, _version);
        ZnodePath root = call.ResolvePath(call.Get(_path));
        Acl[] acl = AclText.ParseNew(call.Get(_entries));
        CoordinationClient client = await call.ConnectAsync(cancellationToken);
        List<ZnodePath> paths = [root];
        if (call.Get(_recursive))
        {
            var options = new WalkOptions { Skip = (await call.Connection.GetSettingsAsync(cancellationToken)).IsSystemPath };
            paths = [.. (await SubtreeWalker.ReadAllAsync(client, root, options, call.Output, cancellationToken)).Select(static z => z.Path)];
            await call.ConfirmAsync($"Replace the ACL of {root}: {Formats.Count(paths.Count, "znode")}?", cancellationToken);
        }

        int changed = 0;
        using (ProgressLine progress = call.Output.Progress("Changing", paths.Count))
        {
            await foreach (bool existed in SubtreeWalker.PipelineAsync(paths, SetAsync).WithCancellation(cancellationToken))
                progress.Done = changed += existed ? 1 : 0;
        }

        await DelegatedRoots.FollowAsync(call, client, [root, .. paths], cancellationToken);
        foreach (string warning in await ConfigurationWriter.PurgeExposedHistoryAsync(client, root, cancellationToken))
            call.Output.Warning(warning);
        foreach (string warning in await ConfigurationWriter.FindExposedKeysAsync(client, root, cancellationToken))
            call.Output.Warning(warning);
        call.Output.Result(new { Path = root, Changed = changed });
        return ExitCodes.Success;

        async Task<bool> SetAsync(ZnodePath path)
        {
            try
            {
                await client.SetAclAsync(path, acl, call.Get(_version), cancellationToken);
                return true;
            }
            catch (ZnodeNotFoundException) when (path != root)
            {
                return false;
            }
        }
    }
}

/// <summary>Prints the digest ACL ID for a user name and password.</summary>
internal sealed class AclDigestCommand : CliCommand
{
    private readonly Argument<string> _user = new("user") { Description = "The user name." };

    public AclDigestCommand()
        : base("digest", "Print the digest id of a user, for an ACL entry.", "coordination acl digest ann") => Add(_user);

    public override bool UsesConnection => false;

    public override string Remarks => "The command prompts for the user's password, or reads it from standard input.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string user = call.Get(_user);
        if (user.Length == 0 || user.Contains(':'))
            throw CliException.Usage("The user name must not be empty or contain ':'. Type the password at the prompt, or pipe it in.");
        if (call.InShell && !call.Terminal.IsInputTerminal)
            throw CliException.Usage("The shell reads its commands from standard input. Run this command outside the shell.");
        if (call.Terminal.IsInputTerminal)
            call.Output.Prompt($"Password for {user}: ");

        string? password = call.Terminal.IsInputTerminal
            ? await call.Terminal.ReadLineAsync(hidden: true, cancellationToken)
            : await Connection.ReadSecretAsync(call.Terminal, "-", cancellationToken);
        string id =
            string.IsNullOrEmpty(password) ? throw CliException.Usage("The password is empty.") : DigestIdentity.Create(user, password);
        call.Output.Result(new { Scheme = "digest", Id = id }, id);
        return ExitCodes.Success;
    }
}
