using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Network;

namespace Coordination.Cli.Certificates;

/// <summary>Reads and writes PEM files of trusted roots.</summary>
internal static class TrustFile
{
    public const string Members = "members-ca.pem";
    public const string Clients = "clients-ca.pem";
    public const string Servers = "ca.pem";

    public static X509Certificate2Collection Read(string file) => File.Exists(file) ? CertificateFile.ReadAll(file) : [];

    public static X509Certificate2Collection Parse(string pem)
    {
        X509Certificate2Collection roots = [];
        roots.ImportFromPem(pem);
        return roots;
    }

    public static bool HasKey(IEnumerable<X509Certificate2> roots, string? key) => roots.Any(root => ClientCertificate.KeyOf(root) == key);

    public static bool Has(IEnumerable<X509Certificate2> roots, X509Certificate2 root) => HasKey(roots, ClientCertificate.KeyOf(root));

    public static string Describe(IEnumerable<X509Certificate2> roots) => string.Join(", ", roots.Select(static root => root.Subject));

    public static void Add(string file, params IEnumerable<X509Certificate2> roots) => Write(file, [.. Read(file), .. roots]);

    public static void Write(string file, IEnumerable<X509Certificate2> roots)
    {
        string text = string.Concat(roots.Select(static root => root.ExportCertificatePem() + "\n").Distinct(StringComparer.Ordinal));
        if (!File.Exists(file) || CertificateFile.ReadText(file) != text)
            PrivateFile.Replace(file, text);
    }
}
