using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Applications;
using Coordination.Cli.Authorities;
using Coordination.Cli.Servers;
using Coordination.Server.Storage;

namespace Coordination.Cli.Certificates;

internal sealed class CertRenewCommand : CliCommand
{
    private readonly Argument<string?> _name =
        new("name") { Description = "An application, a person, a backup job, admin, app or member-N.", Arity = ArgumentArity.ZeroOrOne };

    private readonly Option<string> _file = new("--file") { Description = "Renew this PEM file, which you made yourself.", HelpName = "file" };
    private readonly FolderOptions _folder = new();

    public CertRenewCommand()
        : base(
            "renew", "Replace a certificate with one that has the same subject and a new key.",
            "coordination cert renew orders", "coordination cert renew member-1", "coordination cert renew --file reports.pem") =>
        AddAll([_name, _file, .. _folder.All]);

    public override string Remarks => "The old certificate stays valid until it expires, or until you revoke it with 'cert revoke --previous'.";

    public override async Task<int> RunAsync(Invocation call, CancellationToken cancellationToken)
    {
        EnsembleFolder folder = await _folder.OpenAsync(call, cancellationToken);
        (string file, KnownCertificate renewed, bool isRecorded) = (call.Get(_name), call.Get(_file)) switch
        {
            (null, { } path) => await RenewFileAsync(call, folder, call.ResolveFile(path), cancellationToken),
            ({ } name, null) when HolderName.IsMember(name) || (name == ChartFiles.MemberFolder && folder.SecretsCommand is not null) =>
                await RenewFileAsync(call, folder, folder.MemberFile(folder.SourceOf(name)), cancellationToken),
            (Holders.AdministratorName, null) => await RenewAdministratorAsync(call, folder, cancellationToken),
            ({ } name, null) => await RenewClientAsync(call, folder, name, cancellationToken),
            _ => throw CliException.Usage("Pass either a name or --file."),
        };
        string target = call.Get(_name) ?? $"--file {ShellWord.Quote(file)}";
        call.Output.Result(
            new { renewed.Identity, renewed.Key, Expires = Formats.Time(renewed.Expires), File = file },
            $"Renewed {file}. It is valid until {Formats.Date(renewed.Expires)}.",
            "Replace each deployed copy of the file." + (isRecorded ? $" Then run: coordination cert revoke {target} --previous" : ""));
        if (folder.SecretsCommand is { } apply && ChartFiles.IsInSecret(Path.GetRelativePath(folder.Location, file)))
            call.Output.Note($"To deploy it, run: {apply}");
        if (Replacement.Find(folder) is not null)
            call.Output.Warning($"The authorities are being replaced. Deploy a client's certificate only together with the new {TrustFile.Servers}.");
        return ExitCodes.Success;
    }

    private static async Task<Renewal> RenewClientAsync(Invocation call, EnsembleFolder folder, string name, CancellationToken cancellationToken)
    {
        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        Holder holder = new Holders(folder, admin.Roster).Named(name);
        if (holder is not { File: { } file, Identity: var identity } || (holder.Role == HolderRole.Backup && !PathAccess.FileExists(file)))
        {
            throw new CliException(
                ExitCodes.NotFound, $"The tool issues no certificate for '{name}'. See 'coordination cert list', or pass --file with one that you made.");
        }

        if (holder.Role == HolderRole.Backup)
            return new(file, await BackupAccess.RenewAsync(admin, folder, holder, cancellationToken), true);

        using CertificateAuthority authority = await folder.OpenClientAuthorityAsync(call, cancellationToken);
        return new(file, await CertificateIssuer.IssueAsync(admin, authority, identity, file, cancellationToken), true);
    }

    private static async Task<Renewal> RenewAdministratorAsync(Invocation call, EnsembleFolder folder, CancellationToken cancellationToken)
    {
        string file = folder.AdministratorFile;
        if (CertificateFile.TryDescribe(file) is { IsValid: true })
            return await RenewFileAsync(call, folder, file, cancellationToken);

        // The administrator cannot connect with an expired or lost certificate.
        using CertificateAuthority authority = folder.OpenMemberAuthority();
        return new(file, CertificateIssuer.ReplaceUnrecorded(file, authority.Issue(Identity.SubjectOf(Identity.Administrator))), false);
    }

    private static async Task<Renewal> RenewFileAsync(Invocation call, EnsembleFolder folder, string file, CancellationToken cancellationToken)
    {
        using X509Certificate2 old = CertificateFile.Read(file);
        string text = CertificateFile.ReadText(file);
        if (!text.Contains("PRIVATE KEY-----", StringComparison.Ordinal) || text.Contains("ENCRYPTED", StringComparison.Ordinal))
            throw CliException.Usage($"{file} must contain its private key without a password, because the renewed file does.");

        if (folder.MemberNames.FirstOrDefault(name => folder.MemberFile(name) == file) is { } member)
            new RetiredRoots(folder).WarnAbout(member, call.Output);

        string[] hosts = CertificateFile.HostsOf(old);
        using CertificateAuthority members = folder.OpenMemberAuthority();
        if (members.HasIssued(old) && hosts.Length > 0)
            return new(file, CertificateIssuer.ReplaceUnrecorded(file, members.Reissue(old)), false);

        await using Administration admin = await Administration.BeginAsync(call, cancellationToken);
        using CertificateAuthority clients = await folder.OpenClientAuthorityAsync(call, cancellationToken);
        CertificateAuthority issuer = Array.Find([members, clients], authority => authority.HasIssued(old))
            ?? SuccessorFor(old, members, clients)
            ?? throw CliException.Usage($"{file} was issued by another authority ({old.Issuer}). Renew it there.");
        return new(file, await CertificateIssuer.ReplaceAsync(admin, file, issuer.Reissue(old), cancellationToken), true);
    }

    /// <summary>Returns the authority that has replaced the certificate's own, or null.</summary>
    private static CertificateAuthority? SuccessorFor(X509Certificate2 old, CertificateAuthority members, CertificateAuthority clients)
    {
        if (!members.HasReplacedIssuerOf(old))
            return null;
        if (old.Issuer.StartsWith($"CN={CertificateAuthority.ClientsName} ", StringComparison.Ordinal))
            return clients;
        return CertificateFile.HostsOf(old).Length == 0
            ? members
            : throw CliException.Usage("The member's certificate is from a replaced authority. Run 'coordination authority switch' or 'cert issue'.");
    }

    private sealed record Renewal(string File, KnownCertificate Certificate, bool IsRecorded);
}
