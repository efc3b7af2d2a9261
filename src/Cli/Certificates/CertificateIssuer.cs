using Coordination.Cli.Applications;

namespace Coordination.Cli.Certificates;

/// <summary>Writes certificate files. It records each certificate first, so that none exists that cannot be revoked by name.</summary>
internal static class CertificateIssuer
{
    /// <summary>Issues a certificate, unless the file already has a valid one that was issued for this ensemble.</summary>
    public static async Task<KnownCertificate> EnsureAsync(
        Administration admin, CertificateAuthority authority, string identity, string file, CancellationToken cancellationToken)
    {
        string? key = CertificateFile.TryDescribe(file)?.Key;
        List<KnownCertificate> recorded = await CertificateLedger.ReadAsync(admin.Client, cancellationToken);
        return recorded.Find(certificate => certificate.Key == key && certificate.Identity == identity && certificate.IsValid)
            ?? await ReplaceAsync(admin, file, authority.Issue(Identity.SubjectOf(identity)), cancellationToken);
    }

    public static async Task<KnownCertificate> ReplaceAsync(Administration admin, string file, string pem, CancellationToken cancellationToken)
    {
        if (CertificateFile.TryDescribe(file) is { } replaced)
            await CertificateLedger.RecordAsync(admin, replaced, cancellationToken);
        await CertificateLedger.RecordAsync(admin, KnownCertificate.OfPem(pem), cancellationToken);
        return ReplaceUnrecorded(file, pem);
    }

    public static KnownCertificate ReplaceUnrecorded(string file, string pem)
    {
        PrivateFile.Replace(file, pem);
        return KnownCertificate.OfPem(pem);
    }
}
