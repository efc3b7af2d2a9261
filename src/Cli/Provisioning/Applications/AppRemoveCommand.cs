using System.CommandLine;
using Coordination.Cli.Certificates;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

internal sealed class AppRemoveCommand : CliCommand
{
    private readonly Argument<string> _name = new("name") { Description = "The application's name." };
    private readonly Option<bool> _deleteData = ZnodeOptions.Flag("--delete-data", "Also delete its root, with all znodes and the quota.");
    private readonly Option<bool> _skipUnreachable = ServerFeature.SkipUnreachableOption();
    private readonly FolderOptions _folder = new();

    public AppRemoveCommand()
        : base(
            "remove", "End an application's access and revoke its certificates. Its data stays.",
            "coordination app remove orders", "coordination app remove orders --delete-data --yes")
    {
        AddAll(_name, _deleteData, _skipUnreachable, _folder.Directory);
        AddYesOption();
    }

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        (string name, bool deletesData) = (call.Get(_name), call.Get(_deleteData));
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        await ServerFeature.InheritedAcls.RequireAsync(call, _skipUnreachable, cancellationToken);
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        RegisteredApplication application = admin.Roster.RequireApplication(name);
        Person[] confined = [.. admin.Roster.People.Where(person => person.Application == name)];
        string[] identities = [.. application.Identities, .. confined.Select(static person => person.Identity)];
        List<KnownCertificate> certificates = (await CertificateLedger.ReadAsync(admin.Client, cancellationToken))
            .FindAll(certificate => !certificate.IsRevoked && identities.Contains(certificate.Identity, StringComparer.Ordinal));
        if (certificates.Count > 0)
            await ServerFeature.Revocation.RequireAsync(call, _skipUnreachable, cancellationToken);

        List<WalkedZnode> znodes = await admin.Acls.ReadTreeAsync(application.Root, cancellationToken);
        string data = $"{Formats.Count(znodes.Count, "znode")} at {application.Root}";
        List<WalkedZnode> owned = [.. znodes];
        foreach (string service in application.Services)
            owned.AddRange(await admin.Acls.ReadTreeAsync(ApplicationRegistry.ServicesPath / service, cancellationToken));
        if (owned.Find(static znode => znode.IsEphemeral) is { } used)
        {
            // Deleting a lock's znode would not notify its holder.
            string running = $"The application is running: a session owns {used.Path}.";
            if (deletesData)
                throw new CliException(ExitCodes.Conflict, $"{running} Stop it before you delete its data. Nothing was changed.");
            call.Output.Warning(running);
        }

        foreach (Person person in confined)
            call.Output.Warning($"This also removes '{person.Name}', who has {person.DescribeAccess()}.");
        await call.ConfirmAsync($"End the access of '{name}', and {(deletesData ? "delete" : "keep")} {data}?", cancellationToken);
        await CertificateLedger.RevokeAsync(admin, certificates, cancellationToken);
        folder.Revocations.Save(certificates, call.Output);
        foreach (Person person in confined)
            await new PersonAccess(admin, person).RemoveAsync(cancellationToken);
        await new ApplicationZnodes(admin, application).RemoveAsync(deletesData, cancellationToken);
        call.Output.Result(
            new { Name = name, application.Root, Revoked = certificates.Count, DataDeleted = deletesData },
            $"Removed the application '{name}' and revoked {Formats.Count(certificates.Count, "certificate")}.",
            $"{(deletesData ? "Deleted" : "Kept")} {data}.");
        await SharedZnodes.WarnOfAccessAsync(call, admin, application, cancellationToken);
        if (!deletesData && znodes is [var root, ..])
            WarnOfGuests(call, admin, identities, root);
        return ExitCodes.Success;
    }

    private static void WarnOfGuests(Invocation call, Administration admin, string[] removed, WalkedZnode root)
    {
        IEnumerable<string> expected = admin.RecordAcl.Select(Identity.Of).Concat(removed);
        if (Identity.Describe(root.Acl.Select(Identity.Of).Except(expected, StringComparer.Ordinal)) is [_, ..] guests)
            call.Output.Warning($"The ACL of {root.Path} still admits {guests}. To end that, use 'coordination acl set'.");
    }
}
