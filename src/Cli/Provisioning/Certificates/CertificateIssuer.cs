using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Applications;

namespace Coordination.Cli.Certificates;

/// <summary>Writes certificate files. It records each certificate first, so that none exists that cannot be revoked by name.</summary>
internal static class CertificateIssuer
{
    private const string Advice = "No certificate was issued. Make the folder writable, and run the command again.";

    /// <summary>Issues a certificate, unless the file already has a valid one that was issued for this ensemble, or the holder's own.</summary>
    public static async Task<KnownCertificate> EnsureAsync(
        Administration admin, CertificateAuthority authority, string identity, string file, CancellationToken cancellationToken) =>
        await FindUsableAsync(admin, authority, identity, file, cancellationToken) ?? await IssueAsync(admin, authority, identity, file, cancellationToken);

    /// <summary>Throws if <see cref="EnsureAsync"/> would have to replace the file, and could not.</summary>
    public static async Task CheckAsync(
        Administration admin, CertificateAuthority authority, string identity, string file, CancellationToken cancellationToken)
    {
        if (await FindUsableAsync(admin, authority, identity, file, cancellationToken) is not null)
            return;

        RefuseForeign(authority, file);
        PrivateFile.RequireWritable(file, Advice);
    }

    public static Task<KnownCertificate> IssueAsync(
        Administration admin, CertificateAuthority authority, string identity, string file, CancellationToken cancellationToken)
    {
        RefuseForeign(authority, file);
        return ReplaceAsync(admin, file, authority.Issue(Identity.SubjectOf(identity)), cancellationToken);
    }

    public static async Task<KnownCertificate> ReplaceAsync(Administration admin, string file, string pem, CancellationToken cancellationToken)
    {
        PrivateFile.RequireWritable(file, Advice);
        if (CertificateFile.TryDescribe(file) is { } replaced)
            await CertificateLedger.RecordAsync(admin, replaced, cancellationToken);
        await CertificateLedger.RecordAsync(admin, KnownCertificate.OfPem(pem), cancellationToken);
        return ReplaceUnrecorded(file, pem);
    }

    public static KnownCertificate ReplaceUnrecorded(string file, string pem)
    {
        KeyFile.Replace(file, pem);
        return KnownCertificate.OfPem(pem);
    }

    private static async Task<KnownCertificate?> FindUsableAsync(
        Administration admin, CertificateAuthority authority, string identity, string file, CancellationToken cancellationToken)
    {
        KnownCertificate? local = CertificateFile.TryDescribe(file);
        if (local?.Identity != identity)
            return null;
        if (IsForeign(authority, file))
            return local;

        List<KnownCertificate> recorded = await CertificateLedger.ReadAsync(admin.Client, cancellationToken);
        return recorded.Find(certificate => certificate.Key == local.Key && certificate.Identity == identity && certificate.IsValid);
    }

    /// <summary>Refuses to replace a file from another authority, because it may be the only copy of its key.</summary>
    private static void RefuseForeign(CertificateAuthority authority, string file)
    {
        if (IsForeign(authority, file))
            throw new CliException(ExitCodes.Conflict, $"{file} is from another authority. Renew it there, or move it and run the command again.");
    }

    private static bool IsForeign(CertificateAuthority authority, string file)
    {
        if (CertificateFile.TryDescribe(file) is null)
            return false;

        using X509Certificate2 certificate = CertificateFile.Read(file);
        return !authority.HasIssued(certificate) && !authority.HasReplacedIssuerOf(certificate);
    }
}
