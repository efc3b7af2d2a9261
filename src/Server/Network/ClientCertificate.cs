using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Server.Network;

/// <summary>What the server keeps of a client's verified certificate.</summary>
/// <param name="Subject">The subject, which identifies the client.</param>
/// <param name="Key">The SHA-256 hash of the SubjectPublicKeyInfo in lower-case hexadecimal, by which the certificate is revoked.</param>
internal sealed record ClientCertificate(string Subject, string Key)
{
    public static string KeyOf(X509Certificate2 certificate) =>
        Convert.ToHexStringLower(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()));
}
