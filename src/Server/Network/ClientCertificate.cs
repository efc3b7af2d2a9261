using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>What the server keeps of a client's verified certificate.</summary>
/// <param name="Subject">The subject, which identifies the client.</param>
/// <param name="Key">The SHA-256 hash of the SubjectPublicKeyInfo in lower-case hexadecimal, by which the certificate is revoked.</param>
internal sealed record ClientCertificate(string Subject, string Key)
{
    /// <summary>The key of the root of the verified chain, or empty if it is unknown. Two authorities can have the same name.</summary>
    public string Authority { get; init; } = "";

    /// <summary>The validity period of the certificate, or of an intermediate authority that expires earlier.</summary>
    public CertificateLifetime Lifetime { get; init; }

    public static string KeyOf(X509Certificate2 certificate) =>
        Convert.ToHexStringLower(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()));
}
