using System.CommandLine;
using Coordination.Cli.Applications;
using Coordination.Cli.Authorities;
using Coordination.Cli.Servers;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Certificates;

internal sealed class CertIssueCommand : CliCommand
{
    private static readonly string DefaultRoot = new CoordinationConfigurationSource().Root;

    private readonly Argument<string> _name = new("name") { Description = "The name of a person or a backup job, or member-N for a member." };
    private readonly Option<bool> _readOnly = ZnodeOptions.Flag("--read-only", "The person may read all applications, or the one in --app, including secrets.");
    private readonly Option<bool> _full = ZnodeOptions.Flag("--full", "The person may also change that data.");
    private readonly Option<bool> _config = ZnodeOptions.Flag("--config", "The person may only read and change one configuration root of --app.");
    private readonly Option<string> _root = new("--root") { Description = $"The root for --config. The default is {DefaultRoot}.", HelpName = "path" };
    private readonly Option<string> _identity =
        new("--identity") { Description = "Use the person's certificate from your own authority, instead of issuing one.", HelpName = "subject|file" };

    private readonly Option<bool> _backup = ZnodeOptions.Flag("--backup", "The certificate is for a job that may only take backups.");
    private readonly Option<string[]> _hosts = new("--host") { Description = "A member's host name or address. You can repeat it.", HelpName = "host" };
    private readonly Option<string[]> _keepAccess = SharedZnodes.KeepAccessOption();
    private readonly Option<bool> _skipUnreachable = ServerFeature.SkipUnreachableOption();
    private readonly FolderOptions _folder = new();

    public CertIssueCommand()
        : base(
            "issue", "Issue a certificate for a person, a backup job or a member.",
            "coordination cert issue ann --read-only", "coordination cert issue bob --full --app billing",
            "coordination cert issue sam --config --app orders", "coordination cert issue nightly --backup",
            "coordination cert issue member-3 --host zk3.example")
    {
        AddAll([_name, _readOnly, _full, _config, _root, _identity, _backup, _hosts, _keepAccess, _skipUnreachable, .. _folder.All]);
        AddYesOption();
    }

    public override string Remarks =>
        "Repeat the command to replace a person's access. An application gets its certificate from 'coordination app add', and a "
        + "new member from 'coordination members prepare'.";

    /// <summary>The options that each select a kind of certificate.</summary>
    private Option[] Kinds => [_readOnly, _full, _config, _backup, _hosts];

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        ZnodeOptions.RejectCombination(call, Kinds);
        if (call.Get(_root) is not null && !call.Get(_config))
            throw CliException.Usage("--root applies only with --config. The other roles cover whole applications.");

        string name = call.Get(_name);
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        if (call.Get(_readOnly) || call.Get(_full) || call.Get(_config))
        {
            await IssueForPersonAsync(call, folder, name, cancellationToken);
            return ExitCodes.Success;
        }

        RefusePersonOptions(call);
        if (call.Get(_backup))
            return await BackupAccess.IssueAsync(call, folder, name, cancellationToken);

        string[] hosts = [.. (call.Get(_hosts) ?? []).SelectMany(EnsemblePlan.ParseHostList).SelectMany(EnsemblePlan.NamesOf)];
        if (hosts.Length == 0 || !HolderName.IsMember(name))
        {
            throw CliException.Usage(
                "For a person, pass --config, --read-only or --full. For a member, pass a name such as member-4, and --host. For a new "
                + "application, run 'coordination app add'. To replace a certificate, run 'coordination cert renew'.");
        }

        if (folder.SecretsCommand is not null)
        {
            throw CliException.Usage(
                $"No pod would use this certificate, because all pods share {ChartFiles.MemberFolder}, which also covers new ones. To replace "
                + $"it, run 'coordination cert renew {ChartFiles.MemberFolder}'.");
        }

        string file = folder.MemberFile(name);
        using CertificateAuthority authority = folder.OpenMemberAuthority();
        if (CertificateFile.TryDescribe(file)?.Identity == Identity.OfName(name))
            await call.ConfirmAsync($"{name} already has a certificate. Replace it with one for only {string.Join(", ", hosts)}?", cancellationToken);
        KnownCertificate certificate = CertificateIssuer.ReplaceUnrecorded(file, authority.Issue($"CN={name}", hosts));
        Report(call, certificate.Identity, certificate, file, context: null, "Copy it into the member's configuration directory.");
        new RetiredRoots(folder).WarnAbout(name, call.Output);
        return ExitCodes.Success;
    }

    /// <summary>A chroot looks as if it confined the person. One from a context or a variable serves other commands too, so it only warns.</summary>
    private static async Task CheckChrootAsync(Invocation call, CancellationToken cancellationToken)
    {
        const string Problem = "The chroot in the connection string does not confine the person. To do that, pass --app.";
        if (call.Connection.Application is not null)
            return;
        if (call.Connection.Request.Flags.HasChroot)
            throw CliException.Usage($"{Problem} For access to all applications, leave out the chroot.");
        if ((await call.Connection.GetSettingsAsync(cancellationToken)).HasChroot)
            call.Output.Warning(Problem);
    }

    private void RefusePersonOptions(Invocation call)
    {
        if (call.Get(_identity) is not null)
            throw CliException.Usage("--identity applies only to a person, with --config, --read-only or --full.");
    }

    private async Task IssueForPersonAsync(Invocation call, EnsembleFolder folder, string name, CancellationToken cancellationToken)
    {
        HolderName.RequireValid(name);
        await CheckChrootAsync(call, cancellationToken);
        await ServerFeature.InheritedAcls.RequireAsync(call, _skipUnreachable, cancellationToken);
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        Person? known = admin.Roster.FindPerson(name);
        string identity = ParseIdentity(call) ?? known?.Identity ?? admin.Roster.NewIdentity(name);

        // A change of role without --app must not open the other applications.
        var person = new Person(name, identity, !call.Get(_readOnly), call.Connection.Application ?? known?.Application)
        {
            ConfigRoot = call.Get(_config) ? ChooseRoot(call, known) : null,
            IsExternal = call.Get(_identity) is not null || known is { IsExternal: true },
        };
        var access = new PersonAccess(admin, person);
        var shared = new SharedZnodes(admin, Identity.Parse(call, call.Get(_keepAccess)));
        List<string> consequences = await access.PlanAsync(shared, cancellationToken);

        string chroot = person.Application is null ? "" : admin.Roster.RequireApplication(person.Application).Root.Value;
        var files = new ClientFiles(folder, folder.PersonFile(name)) { Servers = folder.Servers with { Server = folder.Servers.Server + chroot } };
        await files.PrepareAsync(application: null);
        if (person.IsIssued && !folder.HasAuthority)
            call.Output.Note("If the person has a certificate from your own authority, pass it as --identity.");
        using CertificateAuthority? authority = person.IsIssued ? await folder.OpenClientAuthorityAsync(call, cancellationToken) : null;
        if (authority is not null)
            await CertificateIssuer.CheckAsync(admin, authority, identity, files.Certificate, cancellationToken);
        await call.ConfirmConsequencesAsync(consequences, $"Give '{name}' {person.DescribeAccess()}?", cancellationToken);

        await shared.ApplyAsync(cancellationToken);
        await access.GrantAsync(cancellationToken);
        files.Write();
        KnownCertificate? certificate =
            authority is null ? null : await CertificateIssuer.EnsureAsync(admin, authority, identity, files.Certificate, cancellationToken);
        Report(call, identity, certificate, files.Certificate, files.Context,
            $"It gives {person.DescribeAccess()}. Hand over its folder, to use with --context context.json.");
        if (person.ConfigRoot is { } root && root != DefaultRoot && !call.Json)
            call.Output.Line($"The person passes --root {root} to the 'config' commands, and --config-path {root} to 'ui'.");
    }

    private string ChooseRoot(Invocation call, Person? known)
    {
        if ((call.Connection.Application ?? known?.Application) is null)
            throw CliException.Usage("--config needs --app with the application whose configuration the person may change.");

        ZnodePath root = call.ResolvePath(call.Get(_root) ?? known?.ConfigRoot ?? DefaultRoot);
        return root.IsRoot || RolloutPaths.IsReserved(root)
            ? throw CliException.Usage($"{root} holds more than the keys of one configuration. Pass a root such as {DefaultRoot}, or use --full.")
            : root.Value;
    }

    private string? ParseIdentity(Invocation call)
    {
        string? identity = call.Get(_identity) is { } text ? Identity.Parse(call, [text])[0] : null;
        return identity is null || Identity.IsCertificate(identity)
            ? identity
            : throw CliException.Usage("A person's --identity must be a certificate file or a subject.");
    }

    private void Report(Invocation call, string identity, KnownCertificate? certificate, string file, string? context, string advice) =>
        call.Output.Result(
            new
            {
                Name = call.Get(_name),
                Identity = identity,
                certificate?.Key,
                Expires = certificate is null ? null : Formats.Time(certificate.Expires),
                File = file,
                Context = context,
            },
            certificate is null
                ? $"No certificate was issued. The context expects the one of {identity}, with its private key, in {file}."
                : $"The certificate in {file} is valid until {Formats.Date(certificate.Expires)}.",
            advice);
}
