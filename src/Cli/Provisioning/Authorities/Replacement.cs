using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Applications;
using Coordination.Cli.Certificates;
using Coordination.Server.Storage;

namespace Coordination.Cli.Authorities;

/// <summary>The files of a replacement in progress. They say which authorities are old and new. Only the members can say what is in use.</summary>
internal sealed class Replacement(EnsembleFolder folder)
{
    private const string OldName = "old.pem";
    private const string MembersName = "members.pem";
    private const string ClientsName = "clients.pem";
    private const string AdministratorName = "admin.pem";
    private const string IssuedName = "issued";

    public EnsembleFolder Folder => folder;

    public X509Certificate2Collection OldRoots { get; } = CertificateFile.ReadAll(PathIn(folder, OldName));

    public string OldRootsFile => PathIn(folder, OldName);

    public X509Certificate2 MemberRoot { get; } = CertificateFile.ReadAll(PathIn(folder, MembersName))[0];

    public X509Certificate2 ClientRoot { get; } = CertificateFile.ReadAll(PathIn(folder, ClientsName))[0];

    /// <summary>An administrator's certificate from the new authority.</summary>
    public string AdministratorFile => IsNew(folder.AdministratorFile) ? folder.AdministratorFile : PathIn(folder, AdministratorName);

    /// <summary>The recorded certificates of the old authorities, which the last step marks as revoked.</summary>
    public RevocationFiles OldCertificates => new(PathIn(folder, "certificates"));

    /// <summary>Whether the other commands have begun to issue from the new authorities.</summary>
    public bool IsPromoted => TrustFile.Has(TrustFile.Read(folder.MemberAuthorityFile), MemberRoot);

    public DateTimeOffset StartedAt => new(File.GetLastWriteTimeUtc(PathIn(folder, OldName)));

    public bool HasIssued => File.Exists(PathIn(folder, IssuedName));

    /// <summary>The certificate files of the applications, people and backup jobs that have a new one.</summary>
    public IEnumerable<string> NewClientFiles =>
        folder.ClientDirectories.Select(static directory => Path.Combine(directory, $"{Path.GetFileName(directory)}.pem")).Where(IsNew);

    /// <summary>The date until which the members' new certificates are valid under the old root, or null if they are not cross-signed.</summary>
    public DateTimeOffset? OldRootWorksUntil =>
        OldRoots.Where(root => root.Subject == MemberRoot.Subject).Min(static root => (DateTimeOffset?)new DateTimeOffset(root.NotAfter.ToUniversalTime()));

    private IEnumerable<string> ServerRootFiles =>
        folder.ClientDirectories.Select(static directory => Path.Combine(directory, TrustFile.Servers)).Where(File.Exists).Prepend(folder.RootFile);

    public static Replacement? Find(EnsembleFolder folder) => File.Exists(PathIn(folder, OldName)) ? new(folder) : null;

    /// <summary>Returns the reason why <see cref="Find"/> cannot see a replacement, or null if it can.</summary>
    public static string? Denial(EnsembleFolder folder)
    {
        try
        {
            PathAccess.FileExists(PathIn(folder, OldName));
            return null;
        }
        catch (PathDeniedException e)
        {
            return e.Message;
        }
    }

    public static Replacement Open(EnsembleFolder folder) => Find(folder) ?? throw new CliException(
        ExitCodes.NotFound,
        $"No replacement is in progress in {folder.ReplacementDirectory}. 'coordination authority start' begins one, and 'authority status' "
        + "shows what the members trust.");

    /// <param name="predecessor">The members' authority, if it can cross-sign the new one.</param>
    public static Replacement Create(EnsembleFolder folder, IEnumerable<X509Certificate2> oldRoots, CertificateAuthority? predecessor)
    {
        if (Directory.Exists(folder.ReplacementDirectory))
            Directory.Delete(folder.ReplacementDirectory, recursive: true);
        using CertificateAuthority members = predecessor?.CreateSuccessor() ?? new(CertificateAuthority.MembersName);
        using var clients = new CertificateAuthority(CertificateAuthority.ClientsName);
        KeyFile.Replace(PathIn(folder, MembersName), members.SecretPem);
        KeyFile.Replace(PathIn(folder, ClientsName), clients.SecretPem);
        KeyFile.Replace(PathIn(folder, AdministratorName), members.Issue(Identity.SubjectOf(Identity.Administrator)));

        // This file comes last, because it marks the others as complete.
        TrustFile.Write(PathIn(folder, OldName), oldRoots);
        return new(folder);
    }

    public bool IsOld(X509Certificate2 certificate) => CertificateAuthority.AnyHasIssued(OldRoots, certificate);

    public bool IsOld(string? file) => IsFrom(OldRoots, file);

    public bool IsNew(string? file) => IsFrom([MemberRoot, ClientRoot], file);

    /// <summary>Returns the new roots that a port must trust.</summary>
    public X509Certificate2[] NewRootsFor(string port) => port == PortTrust.Client ? [ClientRoot, MemberRoot] : [MemberRoot];

    /// <summary>Makes the new authorities the ones that every command issues from. This overwrites the old keys.</summary>
    public void Promote()
    {
        TrustFile.Add(folder.RetiredRootsFile, OldRoots);
        KeyFile.Replace(folder.MemberAuthorityFile, CertificateFile.ReadText(PathIn(folder, MembersName)));
        KeyFile.Replace(folder.ClientAuthorityFile, CertificateFile.ReadText(PathIn(folder, ClientsName)));
    }

    public void MarkIssued() => PrivateFile.Write(PathIn(folder, IssuedName), "");

    /// <summary>Throws if the files that the last step changes after the servers cannot be written.</summary>
    public void RequireCompletable()
    {
        IEnumerable<string> outdated = ServerRootFiles.Where(file => TrustFile.Read(file).Any(root => TrustFile.Has(OldRoots, root)));
        foreach (string file in outdated.Append(PathIn(folder, OldName)))
            PrivateFile.RequireWritable(file, "Make the folder writable, and run the command again.");
    }

    public void Complete()
    {
        File.Delete(PathIn(folder, OldName));
        Directory.Delete(folder.ReplacementDirectory, recursive: true);
    }

    /// <summary>Writes each member's trust stores from the roots that it has loaded, so that a root that was added only on its host stays.</summary>
    /// <remarks>The old roots come first. For a certificate without an authority key identifier, OpenSSL tries only the first root of that name.</remarks>
    public void WriteTrustStores(TrustSurvey survey, bool keepsOld, Output output)
    {
        foreach (MemberTrust member in survey.Members)
        {
            Write(member, PortTrust.Client, TrustFile.Clients);
            Write(member, PortTrust.Admin, TrustFile.Members);
        }

        void Write(MemberTrust member, string port, string name)
        {
            string file = Path.Combine(folder.Location, folder.SourceOf(member.Name), name);
            X509Certificate2[] roots = [.. member.RootsOf(port), .. NewRootsFor(port)];
            if (WithoutOld(TrustFile.Read(file)).Where(root => !TrustFile.Has(roots, root)).ToArray() is [_, ..] unused)
                output.Warning($"Removed {TrustFile.Describe(unused)} from {file}, because the running member does not trust it.");
            TrustFile.Write(file, keepsOld ? roots : WithoutOld(roots));
        }
    }

    /// <summary>Updates the roots by which the administrator and the clients recognize the members.</summary>
    public void WriteServerRoots(bool keepsOld)
    {
        foreach (string file in ServerRootFiles)
        {
            // The old roots come last. Apache's Java client keeps only the last root of a name, and the old one works before and after the switch.
            X509Certificate2Collection roots = TrustFile.Read(file);
            if (!TrustFile.Has(roots, MemberRoot))
                roots.Insert(0, MemberRoot);
            TrustFile.Write(file, keepsOld ? roots : WithoutOld(roots));
        }
    }

    private static string PathIn(EnsembleFolder folder, string name) => Path.Combine(folder.ReplacementDirectory, name);

    private static bool IsFrom(X509Certificate2Collection roots, string? file)
    {
        if (CertificateFile.TryDescribe(file) is null)
            return false;

        using X509Certificate2 certificate = CertificateFile.Read(file!);
        return CertificateAuthority.AnyHasIssued(roots, certificate);
    }

    private IEnumerable<X509Certificate2> WithoutOld(IEnumerable<X509Certificate2> roots) => roots.Where(root => !TrustFile.Has(OldRoots, root));
}
