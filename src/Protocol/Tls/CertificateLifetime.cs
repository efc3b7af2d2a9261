using System.Security.Cryptography.X509Certificates;

namespace Coordination.Protocol;

/// <summary>The validity period of a certificate, and the rule by which clients, servers and tools warn of its end.</summary>
/// <param name="NotBefore">When the certificate becomes valid.</param>
/// <param name="NotAfter">When the certificate expires.</param>
internal readonly record struct CertificateLifetime(DateTimeOffset NotBefore, DateTimeOffset NotAfter)
{
    /// <summary>Gets the start of the last tenth of the period, or of its last 30 days if that is later.</summary>
    /// <remarks>Automatic renewal comes earlier. For example, cert-manager renews a certificate when a third of its period is left.</remarks>
    public DateTimeOffset WarnsAt => NotAfter.AddTicks(-Math.Clamp((NotAfter - NotBefore).Ticks / 10, 0, 30 * TimeSpan.TicksPerDay));

    /// <summary>Reads the validity period of a certificate.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <returns>The period, in UTC.</returns>
    public static CertificateLifetime Of(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        return new(new(certificate.NotBefore.ToUniversalTime()), new(certificate.NotAfter.ToUniversalTime()));
    }

    /// <summary>Determines whether the certificate expires soon or has expired.</summary>
    /// <param name="now">The current time.</param>
    /// <returns><see langword="true"/> from <see cref="WarnsAt"/> on.</returns>
    public bool IsNearExpiry(DateTimeOffset now) => now >= WarnsAt;
}
