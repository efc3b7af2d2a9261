using System.Security.Cryptography.X509Certificates;

namespace Coordination.Server.Network;

/// <summary>
/// A certificate that can only download snapshots. It has its own extended key usage instead of client authentication, so the client ports
/// and the ports between members reject it in every release. Its holder therefore cannot use the passwords or session ids in a snapshot.
/// </summary>
internal static class BackupCertificate
{
    /// <summary>An identifier derived from a GUID. It is not under 2.25, because some TLS libraries cannot parse such large numbers.</summary>
    public const string Usage = "1.2.840.113556.1.8000.2554.50234.64779.62114.19618.35893.6449136.8912466";

    public static bool Is(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().Any(static extension => extension.EnhancedKeyUsages[Usage] is not null);
}
