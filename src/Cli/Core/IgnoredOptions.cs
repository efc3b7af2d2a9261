using System.CommandLine;

namespace Coordination.Cli;

/// <summary>Warns about options that a command accepts but ignores. It refuses one if the command would expose or replace more than was asked.</summary>
internal static class IgnoredOptions
{
    private static readonly string[] EnsembleWide = ["app", "authority", "backup", "cert", "doctor", "end-hold", "members", "status", "transfer"];
    private static readonly string[] UsingAdminServer = ["authority", "backup", "cert issue", "end-hold", "transfer"];

    // These commands store the connection options, or pass them on to other commands.
    private static readonly string[] Forwarding = ["context", "shell"];

    private static readonly (string Command, string Chosen, string[] Ignored)[] Combinations =
    [
        ("app add", "--identity", ["--authority"]),
        ("cert issue", "--identity", ["--authority"]),
        ("cert issue", "--host", ["--keep-access", "--skip-unreachable"]),
        ("cert revoke", "--again", ["--previous", "--grace", "--force"]),
        ("config import", "--dry-run", ["--wait", "--rollback-if-rejected", "--keep-if-rejected"]),
    ];

    public static void Check(Invocation call)
    {
        if (call.Parsed.CommandResult.Command is CliCommand { UsesConnection: false } || Is(call, Forwarding))
            return;

        CheckApplication(call);
        if (!call.InShell && call.Connection.Request.Flags.Admin is not null && !Is(call, UsingAdminServer))
            call.Output.Warning($"--admin has no effect, because '{NameOf(call)}' does not use the AdminServer. --server names the servers.");
        foreach ((_, string chosen, string[] ignored) in Combinations.Where(rule => Is(call, rule.Command) && Has(call, rule.Chosen)))
        {
            foreach (string option in ignored.Where(option => Has(call, option)))
                call.Output.Warning($"{option} has no effect with {chosen}.");
        }
    }

    /// <summary>Checks the connection options on the command line against the combined settings.</summary>
    public static void CheckConnection(ConnectionContext flags, ConnectionContext settings, Output output)
    {
        if (settings.Tls == false && ClientSettings.UsesTls(flags))
            throw CliException.Usage("The context or COORDINATION_TLS turns TLS off, so the connection would not be encrypted. Pass --tls too.");

        bool usesKerberos = settings.Auth?.Trim().ToUpperInvariant() is "KERBEROS" or "GSSAPI";
        if (flags.KerberosService is not null && !usesKerberos)
            output.Warning("--kerberos-service has no effect without --auth kerberos.");
        if (flags.Auth is not null && settings.User is null && !usesKerberos)
            output.Warning("--auth has no effect without --user.");
        if (flags.TlsKeyPasswordFile is not null && settings.TlsCert is null)
            output.Warning("--tls-key-password-file has no effect without --tls-cert.");
    }

    private static void CheckApplication(Invocation call)
    {
        if (call.Connection.Application is not { } application)
            return;

        // A variable serves a whole script, so it is never refused.
        bool isOption = call.Connection.Request.App is not null;
        string problem = $"{(isOption ? "--app" : "COORDINATION_APP")} does not limit '{NameOf(call)}' to one application.";
        string? advice = AdviceIfWider(call, application);
        if (advice is not null && isOption)
            throw CliException.Usage($"{problem} {advice}");
        if (advice is not null || (isOption && Is(call, EnsembleWide) && !IssuesForPerson(call)))
            call.Output.Warning(problem);
    }

    private static string? AdviceIfWider(Invocation call, string application)
    {
        if (Is(call, "backup"))
            return "A backup holds the secrets of all. To save one application, use 'coordination export'.";
        if (Is(call, "restore") && !Has(call, "--subtree"))
            return "To restore only its root, pass --subtree / instead of a data directory.";
        if (Is(call, "cert issue") && !IssuesForPerson(call))
            return "It applies only to a person, with --config, --read-only or --full.";
        if (Is(call, "cert renew") && call.Parsed.GetValue<string?>("name") != application)
            return "A renewed certificate keeps its access. Leave out --app, or confine a person with 'coordination cert issue'.";
        return null;
    }

    private static bool IssuesForPerson(Invocation call) =>
        Is(call, "cert issue") && (Has(call, "--read-only") || Has(call, "--config") || Has(call, "--full"));

    private static string NameOf(Invocation call) => CliCommand.FullName(call.Parsed.CommandResult.Command);

    /// <summary>Whether the running command is one of these, or a subcommand of one.</summary>
    private static bool Is(Invocation call, params string[] commands) =>
        commands.Any(command => $"{NameOf(call)} ".StartsWith($"coordination {command} ", StringComparison.Ordinal));

    private static bool Has(Invocation call, string name) =>
        call.Parsed.CommandResult.Command.Options.FirstOrDefault(each => each.Name == name) is Option option
        && call.Parsed.GetResult(option) is { Implicit: false };
}
