using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;
using Coordination.Server.Storage;

namespace Coordination.Cli.Authorities;

internal sealed class IssueCommand() : StepCommand(
    "issue", "Step 2: give the administrator and every client a new certificate.", "coordination authority issue")
{
    public override string Remarks => "A holder whose certificates are all revoked or expired gets no new one.";

    protected override async Task RunAsync(Invocation call, Replacement replacement, CancellationToken cancellationToken)
    {
        TrustSurvey survey = await RequireAsync(call, replacement.MissingTrust, "Complete 'coordination authority start' first.", cancellationToken);
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        var holders = new Holders(replacement.Folder, admin.Roster);
        IEnumerable<string?> oldFiles = from holder in holders.All where holder.Role != HolderRole.Member && replacement.IsOld(holder.File) select holder.File;
        List<KnownCertificate> known = await CertificateLedger.ReadAsync(admin.Client, oldFiles, cancellationToken);
        if (!replacement.IsPromoted)
            replacement.OldCertificates.Save(known.Where(static certificate => certificate.IsValid), call.Output);

        // The roots come first, so that a folder with a new certificate also has them.
        replacement.WriteServerRoots(keepsOld: true);
        replacement.Promote();
        await CertificateIssuer.ReplaceAsync(
            admin, replacement.Folder.AdministratorFile, CertificateFile.ReadText(replacement.AdministratorFile), cancellationToken);

        // The ledger lacks the first certificate of CN=app, so after a loss only its connections show that it is needed.
        IEnumerable<string> active = known.Where(static certificate => certificate.IsValid).Select(static certificate => certificate.Identity)
            .Union(replacement.OldConnections(survey).Select(static group => Identity.OfSubject(group.Subject)), StringComparer.Ordinal);
        List<string> folders = [];
        foreach (Holder holder in active.Select(holders.Of).Where(static holder => holder.Role is not (HolderRole.Administrator or HolderRole.Member)))
        {
            if (holder.File is null)
                call.Output.Warning($"The tool keeps no file for {holder.Identity}. If it needs access, renew its file with 'coordination cert renew --file'.");
            else if (CertificateFile.TryDescribe(holder.File) is null || replacement.IsOld(holder.File))
                await ReissueAsync(call, admin, replacement.Folder, holder, cancellationToken);
            if (replacement.IsNew(holder.File))
                folders.Add(Path.GetDirectoryName(holder.File)!);
        }

        foreach (Holder holder in holders.All.Where(holder => holder.Role != HolderRole.Member && replacement.IsOld(holder.File)))
            call.Output.Note($"Skipped '{holder.Name}', whose certificate is revoked or expired. 'coordination cert renew' gives it a new one.");
        replacement.MarkIssued();
        call.Output.Result(
            new { Administrator = replacement.Folder.AdministratorFile, Folders = folders },
            [
                $"Replaced {replacement.Folder.AdministratorFile}. Deploy each of these folders whole, because {TrustFile.Servers} has changed too:",
                .. folders.Select(static folder => $"  {folder}"),
                $"Every other client needs the new {replacement.Folder.RootFile}. Restart the clients that do not reload both files.",
                "Next, run: coordination authority switch",
            ]);
    }

    private static async Task ReissueAsync(Invocation call, Administration admin, EnsembleFolder folder, Holder holder, CancellationToken cancellationToken)
    {
        bool isLost = !PathAccess.FileExists(holder.File);
        if (holder.Role == HolderRole.Backup)
        {
            if (isLost)
                BackupAccess.WriteFiles(folder, holder);
            await BackupAccess.RenewAsync(admin, folder, holder, cancellationToken);
            return;
        }

        if (isLost)
        {
            string? chroot = admin.Roster.FindPerson(holder.Name)?.Application is { } name ? admin.Roster.FindApplication(name)?.Root.Value : null;
            var files = new ClientFiles(folder, holder.File!) { Servers = folder.Servers with { Server = folder.Servers.Server + chroot } };
            if (holder.Role == HolderRole.Application
                && ApplicationServers.InCluster(folder.Servers, await ServerFeature.ReadStatusAsync(call, cancellationToken)) is { } pods)
                files = new(folder, holder.File!) { Servers = pods };
            await files.PrepareAsync(admin.Roster.FindApplication(holder.Name));
            files.Write();
        }

        using var authority = CertificateAuthority.Load(folder.ClientAuthorityFile);
        await CertificateIssuer.ReplaceAsync(admin, holder.File!, authority.Issue(Identity.SubjectOf(holder.Identity)), cancellationToken);
    }
}
