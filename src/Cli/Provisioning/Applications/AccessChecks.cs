using Coordination.Cli.Certificates;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;
using Coordination.Server.Storage;

namespace Coordination.Cli.Applications;

/// <summary>The checks of <c>doctor</c> for certificates that have access although they should not.</summary>
internal static class AccessChecks
{
    public static async Task<Finding[]> RunAsync(
        Invocation call, ICoordinationClient client, ApplicationSurvey registry, FolderOptions folder, CancellationToken cancellationToken) =>
    [
        .. await EmptySubjectsAsync(client, registry, cancellationToken),
        .. await DelegationChecks.RunAsync(client, cancellationToken),
        .. await UndoneRevocationsAsync(call, client, folder, cancellationToken),
    ];

    public static string AdviceForEmptySubject(string application) =>
        $"Add a certificate that has a subject with 'coordination app add {application} --identity FILE', and deploy it. "
        + $"Then run 'coordination app add {application} --remove-identity {Identity.EmptySubject}'.";

    /// <summary>Reads the ACLs that <c>--identity</c>, <c>--share-with</c> and <c>--keep-access</c> change.</summary>
    private static async Task<List<Finding>> EmptySubjectsAsync(
        ICoordinationClient client, ApplicationSurvey registry, CancellationToken cancellationToken)
    {
        List<Finding> findings = [];
        var acls = new AclTree(client);
        ZnodePath[] roots = [ZnodePath.Root, .. registry.GetRootsUnder(ZnodePath.Root)];
        await acls.LoadAsync(roots, cancellationToken);
        RegisteredApplication[] affected =
            [.. registry.Applications.Where(static application => application.Identities.Contains(Identity.EmptySubject, StringComparer.Ordinal))];
        foreach (RegisteredApplication application in affected)
            Add(application.Root, AdviceForEmptySubject(application.Name));
        foreach (ZnodePath root in roots.Except(affected.Select(static application => application.Root)))
        {
            if ((await acls.GetStoredAsync(root, cancellationToken) ?? []).Any(Identity.AdmitsEmptySubject))
                Add(root, $"Give that client a certificate with a subject, and replace the entry {Identity.EmptySubject} with 'coordination acl set'.");
        }

        return findings;

        void Add(ZnodePath root, string advice) =>
            findings.Add(new(Severity.Warning, "empty-subject", $"Every certificate without a subject has access to {root}.", advice));
    }

    private static async Task<Finding[]> UndoneRevocationsAsync(
        Invocation call, ICoordinationClient client, FolderOptions options, CancellationToken cancellationToken)
    {
        try
        {
            if (call.Get(options.Directory) is { } given && !PathAccess.DirectoryExists(call.ResolveFile(given)))
                throw CliException.Usage($"The folder {given} does not exist.");

            EnsembleFolder folder = await options.OpenAsync(call, cancellationToken);
            if (folder.Servers.Tls != true || !PathAccess.DirectoryExists(folder.Revocations.Folder))
                return [];

            List<KnownCertificate> undone = folder.Revocations.FindUndone(await CertificateLedger.ReadAsync(client, cancellationToken));
            string[] holders = [.. undone.Select(static certificate => Identity.Describe(certificate.Identity)).Distinct(StringComparer.Ordinal)];
            return undone.Count == 0 ? [] :
            [
                new(Severity.Error, "undone-revocation",
                    $"The ensemble has lost {Formats.Count(undone.Count, "revocation")} saved in {folder.Revocations.Folder}, for example in a "
                    + $"restore. It accepts revoked certificates of {ZnodeOptions.Some(holders)}.",
                    "Run 'coordination cert revoke --again'. Then check the roles in 'coordination cert list', which a restore also resets."),
            ];
        }
        catch (Exception e) when (e is CliException or AccessDeniedException or InvalidDataException or IOException or UnauthorizedAccessException)
        {
            return
            [
                new(Severity.Note, "skipped", $"The saved revocations were not checked. {e.Message}",
                    "Run the check as the administrator, with the folder that 'init' wrote."),
            ];
        }
    }
}
