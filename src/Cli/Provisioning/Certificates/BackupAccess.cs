using Coordination.Cli.Applications;
using Coordination.Cli.Authorities;
using Coordination.Cli.Servers;

namespace Coordination.Cli.Certificates;

/// <summary>The certificates of backup jobs. They come from the members' authority, because the AdminServer trusts no other.</summary>
internal static class BackupAccess
{
    // Neither an application nor a person can have such a name or subject.
    private const string Prefix = "backup/";

    public static Holder HolderOf(EnsembleFolder folder, string name) =>
        new(Prefix + name, HolderRole.Backup, Identity.OfName(Prefix + name), folder.BackupFile(name));

    /// <summary>Finds a job by its full name. The prefix is optional for a job in this folder.</summary>
    public static Holder? FindByName(EnsembleFolder folder, string name) =>
        folder.BackupNames.Contains(name, StringComparer.Ordinal) ? HolderOf(folder, name) : FindByIdentity(folder, Identity.OfName(name));

    public static Holder? FindByIdentity(EnsembleFolder folder, string identity)
    {
        // The name becomes a path, and the identity may come from a znode.
        return identity.Split(Identity.OfName(Prefix), 2) is ["", [not '.', ..] name] && name.All(IsSafe) ? HolderOf(folder, name) : null;

        static bool IsSafe(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.';
    }

    public static async Task<int> IssueAsync(Invocation call, EnsembleFolder folder, string name, CancellationToken cancellationToken)
    {
        HolderName.RequireValid(name);
        if (folder.BackupNames.FirstOrDefault(other => other != name && HolderName.Collide(other, name)) is { } similar)
            throw new CliException(ExitCodes.Conflict, $"The name '{name}' collides with the backup job '{similar}'. Choose another name.");

        Holder holder = HolderOf(folder, name);
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        admin.Roster.RequireUnused(name, []);
        await RequireSupportAsync(call, folder, cancellationToken);
        string context = WriteFiles(folder, holder);
        string? key = CertificateFile.TryDescribe(holder.File)?.Key;
        KnownCertificate certificate = (await CertificateLedger.ReadAsync(admin.Client, cancellationToken))
            .Find(known => known.Key == key && known.Identity == holder.Identity && known.IsValid)
            ?? await RenewAsync(admin, folder, holder, cancellationToken);
        call.Output.Result(
            new { Name = name, certificate.Identity, certificate.Key, Expires = Formats.Time(certificate.Expires), holder.File, Context = context },
            $"The certificate in {holder.File} is valid until {Formats.Date(certificate.Expires)}.",
            "It can only take backups, which contain every secret. Give its folder to the job, and run:",
            $"  coordination backup FILE --context {ShellWord.Quote(context)}");
        return ExitCodes.Success;
    }

    public static async Task<KnownCertificate> RenewAsync(Administration admin, EnsembleFolder folder, Holder holder, CancellationToken cancellationToken)
    {
        using CertificateAuthority authority = folder.OpenMemberAuthority();
        string pem = authority.IssueForBackups(new(Identity.SubjectOf(holder.Identity)));
        return await CertificateIssuer.ReplaceAsync(admin, holder.File!, pem, cancellationToken);
    }

    /// <summary>Writes the files beside the certificate, and returns the path of the context.</summary>
    public static string WriteFiles(EnsembleFolder folder, Holder holder)
    {
        string directory = Path.GetDirectoryName(holder.File)!;
        string context = Path.Combine(directory, EnsembleFiles.Context);
        TrustFile.Write(Path.Combine(directory, TrustFile.Servers), CertificateFile.ReadAll(folder.RootFile));
        PrivateFile.Replace(context, ContextFile.Format(folder.AdminServers with { TlsCa = TrustFile.Servers, TlsCert = Path.GetFileName(holder.File) }));
        return context;
    }

    /// <summary>One member suffices, because a backup tries each in turn.</summary>
    private static async Task RequireSupportAsync(Invocation call, EnsembleFolder folder, CancellationToken cancellationToken)
    {
        using CertificateAuthority authority = folder.OpenMemberAuthority();
        TrustSurvey survey = await TrustSurvey.ReadAsync(call.Connection, cancellationToken);
        if (!survey.Members.Any(member => TrustFile.Has(member.RootsOf(PortTrust.Admin), TrustFile.Parse(authority.RootPem)[0])))
        {
            throw new CliException(
                ExitCodes.Rejected,
                string.Join(' ', ["No AdminServer accepts a backup certificate. That needs admin.needClientAuth=true.", .. survey.Unknown, "Nothing was changed."]));
        }

        foreach (string problem in survey.Unknown)
            call.Output.Warning(problem);
    }
}
