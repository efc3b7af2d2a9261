using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Server.Network;

/// <summary>Checks that a renewed certificate still names this server.</summary>
internal static class CertificateNames
{
    /// <summary>Describes the names that a renewal has lost, or returns null if peers can still match one.</summary>
    /// <param name="ownHosts">The hosts that peers dial, if known. Otherwise, any name of the previous certificate may be the one in use.</param>
    public static string? FindLoss(X509Certificate2 previous, X509Certificate2 renewed, IEnumerable<string> ownHosts, bool allowWildcards)
    {
        string[] inUse = [.. ownHosts.Where(host => Matches(previous, host, allowWildcards))];
        if (inUse.Length == 0)
        {
            // The renewed certificate's names count too, because a wildcard in the previous one may have covered them.
            string[] names = [.. NamesOf(previous).Union(NamesOf(renewed), StringComparer.Ordinal).Where(name => Matches(previous, name, true))];

            // The certificates of different servers often share the loopback names.
            inUse = names.All(IsLoopback) ? names : [.. names.Where(static name => !IsLoopback(name))];
        }

        return inUse.Length == 0 || inUse.Any(name => Matches(renewed, name, allowWildcards))
            ? null
            : $"the certificate '{renewed.Subject}' does not contain this server's name ({string.Join(" or ", inUse)})";
    }

    private static bool IsLoopback(string name) => IPAddress.TryParse(name, out IPAddress? address)
        ? IPAddress.IsLoopback(address)
        : name.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<string> NamesOf(X509Certificate2 certificate) => certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .SelectMany(static names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(static address => address.ToString())));

    private static bool Matches(X509Certificate2 certificate, string name, bool allowWildcards)
    {
        try
        {
            return NamesOf(certificate).Contains(name, StringComparer.OrdinalIgnoreCase)
                || certificate.MatchesHostname(name, allowWildcards, allowCommonName: !NamesOf(certificate).Any());
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException)
        {
            // The name is a wildcard, or the certificate's names are malformed.
            return false;
        }
    }
}
