using System.CommandLine;
using Coordination.Cli.Certificates;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

internal sealed class AppAddCommand : CliCommand
{
    private readonly Argument<string> _name = new("name") { Description = "The application's name." };
    private readonly Option<string[]> _services = Repeatable("--service", "name", "A service that it registers, besides the one with its name.");
    private readonly Option<int?> _count = ZnodeOptions.Number("--max-znodes", "A quota: the most znodes, including the root.", 1);
    private readonly Option<long?> _bytes = QuotaSetCommand.SizeOption("--max-bytes", "A quota: the most data, such as 64MiB.");
    private readonly Option<string[]> _identities = Repeatable("--identity", "subject|file", "Use this identity instead of issuing a certificate.");
    private readonly Option<string[]> _removed = Repeatable("--remove-identity", "subject|file", "End the access of one of its identities.");
    private readonly Option<string> _root = new("--root") { Description = "Adopt this existing znode as the root.", HelpName = "path" };
    private readonly Option<bool> _adoptApps = AppsAdoption.Option();
    private readonly Option<bool> _reset = ZnodeOptions.Flag("--reset-acls", "Replace the ACLs from DefaultAccess=Creator with the root's.");
    private readonly Option<string[]> _guests = Repeatable("--share-with", "subject|file", "Another client that may use the root.");
    private readonly Option<string[]> _keepAccess = SharedZnodes.KeepAccessOption();
    private readonly Option<bool> _skipUnreachable = ServerFeature.SkipUnreachableOption();
    private readonly ApplicationServers _servers = new();
    private readonly FolderOptions _folder = new();

    public AppAddCommand()
        : base(
            "add", "Give an application its own root, certificate and settings file.",
            "coordination app add orders --context ensemble/context.json", "coordination app add billing --service invoices --max-bytes 64MiB",
            "coordination app add shop --root /shop --identity shop.pem --reset-acls")
    {
        AddAll([_name, _services, _count, _bytes, _identities, _removed, _root, _adoptApps, _reset, _guests, _keepAccess]);
        AddAll([_skipUnreachable, _servers.Option, .. _folder.All]);
        AddYesOption();
    }

    public override string Remarks => "Repeat the command to finish an interrupted run, or to add a service, an identity or a quota.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        string name = call.Get(_name);
        HolderName.RequireValid(name);
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        EnsembleStatus status = await ServerFeature.InheritedAcls.RequireAsync(call, _skipUnreachable, cancellationToken);
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        bool isNew = admin.Roster.FindApplication(name) is null;
        bool joinsOthers = isNew && admin.Roster.Applications.Count > 0;
        RegisteredApplication application = Compose(call, admin.Roster);
        var znodes = new ApplicationZnodes(admin, application)
        {
            Guests = Identity.Parse(call, call.Get(_guests)),
            NamedIdentities = Identity.Parse(call, call.Get(_identities)),
        };
        znodes.RequireSeparate();
        var defaults = new ClientFiles(folder, folder.ApplicationFile(name));
        var stored = new StoredAddresses(defaults);
        AddressChoice addresses = _servers.Choose(call, folder.Servers, stored, status);
        var files = new ClientFiles(folder, defaults.Certificate) { Servers = addresses.Servers };
        await files.PrepareAsync(application);

        // Changing an existing application must work while the authority is kept offline.
        bool issues = call.Get(_identities) is not [_, ..] && (isNew || folder.HasAuthority);
        string? issued = issues ? Roster.IssuedIdentityOf(application) : null;
        using CertificateAuthority? authority = issued is null ? null : await folder.OpenClientAuthorityAsync(call, cancellationToken);
        if (authority is not null)
            await CertificateIssuer.CheckAsync(admin, authority, issued!, files.Certificate, cancellationToken);

        var quotas = new QuotaStore(admin.Client);
        bool hasQuota = call.Get(_count) is not null || call.Get(_bytes) is not null;
        if (hasQuota)
            await quotas.FindForChangeAsync(application.Root, cancellationToken);

        var shared = new SharedZnodes(admin, Identity.Parse(call, call.Get(_keepAccess)))
        {
            Adoption = call.Get(_adoptApps) ? new(admin, application.Root) : null,
        };
        ApplicationPlan plan = await ApplicationPlan.CreateAsync(admin, znodes, shared, call.Get(_reset), cancellationToken);
        await plan.ConfirmAsync(call, cancellationToken);
        await plan.ExecuteAsync(call, cancellationToken);
        if (hasQuota)
        {
            DefaultQuota.ReportReplaced(
                call, await quotas.SetAsync(application.Root, call.Get(_count), call.Get(_bytes), isSoft: false, cancellationToken));
            await QuotaSetCommand.CheckAsync(call, admin.Client, application.Root, cancellationToken);
        }

        StoredQuota? limit = plan.CreatesRoot && !hasQuota
            ? await DefaultQuota.ApplyAsync(call, admin.Client, status, application.Root, cancellationToken)
            : null;
        files.Write();
        stored.Record(call, addresses);
        if (authority is not null)
            await CertificateIssuer.EnsureAsync(admin, authority, issued!, files.Certificate, cancellationToken);
        Report(call, application, files, isNew, limit);
        if (joinsOthers && !call.Json)
            call.Output.Line($"'{name}' shares no locks, queues or configuration with other applications. To share them, use one application.");
        if (status.Servers.Any(static server => ServerReport.Setting(server, "sessionSecret") == false))
            call.Output.Warning("One application can take over the sessions of another. Set coordination.ensembleSecretFile on every member.");
        return ExitCodes.Success;
    }

    private static Option<string[]> Repeatable(string name, string helpName, string description) =>
        new(name) { Description = $"{description} You can repeat it.", HelpName = helpName };

    private static void Report(Invocation call, RegisteredApplication application, ClientFiles files, bool isNew, StoredQuota? limit)
    {
        (string name, ZnodePath root, IReadOnlyList<string> identities, IReadOnlyList<string> services) = application;
        string? certificate = File.Exists(files.Certificate) ? files.Certificate : null;
        call.Output.Result(
            new
            {
                Name = name,
                Root = root,
                Identities = identities.Select(static identity => Identity.Describe(identity)),
                Services = services,
                Created = isNew,
                files.Settings,
                files.Context,
                Certificate = certificate,
                DefaultLimit = limit is null ? null : new { Znodes = limit.Znodes.Limit, Bytes = limit.Bytes.Limit },
            },
            $"{(isNew ? "Added" : "Updated")} the application '{name}' with the root {root}, for {Identity.Describe(identities)}.",
            $"Deliver {files.Folder} as a secret, and set Coordination__SettingsDirectory to its path.",
            $"To run a command in its root, pass --app {name}.");
        if (limit is not null && !call.Json)
            call.Output.Line(DefaultQuota.Describe(limit));
        if (identities.Contains(Identity.EmptySubject, StringComparer.Ordinal))
            call.Output.Warning($"Every certificate without a subject has access to {root}. {AccessChecks.AdviceForEmptySubject(name)}");
        if (!identities.Any(Identity.IsCertificate))
            call.Output.Note("The settings contain no credentials. Give them to the application in Coordination:Credentials or Coordination:Sasl.");
        else if (certificate is null)
            call.Output.Note($"No certificate was issued. Deploy the application's own beside the settings: {name}.pem with its key, or tls.crt and tls.key.");
    }

    private RegisteredApplication Compose(Invocation call, Roster roster)
    {
        string name = call.Get(_name);
        RegisteredApplication known = roster.FindApplication(name) ?? new(name, ApplicationRegistry.AppsPath / name, [], [name]);
        ZnodePath root = call.Get(_root) is { } path ? call.ResolvePath(path) : known.Root;
        if (roster.FindApplication(name) is not null && root != known.Root)
            throw new CliException(ExitCodes.Conflict, $"The application '{name}' already has the root {known.Root}. To change it, remove it first.");

        string[] services = [.. (call.Get(_services) ?? []).SelectMany(static list => list.Split(',', StringSplitOptions.TrimEntries))];
        Array.ForEach(services, HolderName.RequireSimple);
        return new(name, root, ComposeIdentities(call, roster, known), [.. known.Services.Union(services, StringComparer.Ordinal)]);
    }

    private string[] ComposeIdentities(Invocation call, Roster roster, RegisteredApplication known)
    {
        string[] identities = [.. known.Identities.Union(Identity.Parse(call, call.Get(_identities)), StringComparer.Ordinal)];
        string[] removed = Identity.ParseExisting(call, call.Get(_removed));
        if (removed is [])
            return identities is [] ? [roster.NewIdentity(known.Name)] : identities;

        if (removed.Except(known.Identities.Concat(roster.Inactive), StringComparer.Ordinal).FirstOrDefault() is { } unknown)
            throw new CliException(ExitCodes.NotFound, $"{Identity.Describe(unknown)} is not an identity of '{known.Name}'. See 'coordination app list'.");
        return identities.Except(removed, StringComparer.Ordinal).ToArray() is [_, ..] remaining
            ? remaining
            : throw CliException.Usage($"'{known.Name}' would have no identity left. First add another with --identity, and deploy it.");
    }
}
