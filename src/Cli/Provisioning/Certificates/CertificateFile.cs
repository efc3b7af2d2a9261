using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Cli.Certificates;

/// <summary>Reads certificates from PEM and DER files.</summary>
internal static class CertificateFile
{
    public static string ReadText(string file) => InputFile.Decode(ReadBytes(file), file);

    /// <summary>Returns the file's own certificate, which is the first that is not an authority's.</summary>
    public static X509Certificate2 Read(string file) =>
        ReadAll(file).FirstOrDefault(static certificate => !IsAuthority(certificate))
            ?? throw CliException.Usage($"{file} contains only the certificate of an authority. Name a client's certificate.");

    public static X509Certificate2Collection ReadAll(string file)
    {
        try
        {
            X509Certificate2Collection all = [];
            byte[] bytes = ReadBytes(file);
            if (bytes is [0x30, >= 0x80, ..])
                all.Add(X509CertificateLoader.LoadCertificate(bytes));
            else
                all.ImportFromPem(SettingsFile.Decode(bytes));
            return all.Count > 0 ? all : throw CliException.Usage($"{file} contains no PEM or DER certificate.");
        }
        catch (CryptographicException e)
        {
            throw CliException.Usage($"{file} contains no valid PEM or DER certificate. {e.Message}", e);
        }
    }

    /// <summary>Describes the certificate in a file that the tool maintains, or returns null if the file is missing or damaged.</summary>
    public static KnownCertificate? TryDescribe(string? file)
    {
        try
        {
            using X509Certificate2? certificate = File.Exists(file) ? Read(file) : null;
            return certificate is null ? null : KnownCertificate.Of(certificate);
        }
        catch (CliException)
        {
            return null;
        }
    }

    public static string[] HostsOf(X509Certificate2 certificate) =>
    [
        .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(static names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(static address => address.ToString()))),
    ];

    private static byte[] ReadBytes(string file) =>
        PathAccess.FileExists(file) ? InputFile.ReadSmall(file) : throw CliException.Usage($"The file {file} does not exist.");

    // "openssl req -x509" marks even a client's certificate as an authority by default, so only a root or a signing key counts as one.
    private static bool IsAuthority(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(static constraints => constraints.CertificateAuthority)
        && (certificate.Subject == certificate.Issuer
            || certificate.Extensions.OfType<X509KeyUsageExtension>().Any(static usage => usage.KeyUsages.HasFlag(X509KeyUsageFlags.KeyCertSign)));
}
