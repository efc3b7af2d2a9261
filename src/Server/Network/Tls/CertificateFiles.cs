using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Coordination.Server.Network;

/// <summary>Reads certificate stores in PEM, PKCS12 and JKS format. Error messages never contain the password.</summary>
internal static class CertificateFiles
{
    private const int LargestFile = 1 << 20;
    private const byte DerSequence = 0x30;

    /// <summary>Reads all certificates in a store.</summary>
    /// <exception cref="ServerConfigurationException">The file is unreadable or the password is wrong.</exception>
    public static X509Certificate2Collection Load(CertificateStoreFile file)
    {
        string location = file.Location!;
        try
        {
            byte[] bytes = ReadBounded(location);
            string password = PasswordOf(file);
            return TypeOf(file) switch
            {
                "PEM" => LoadPem(Encoding.UTF8.GetString([.. bytes, (byte)'\n', .. ReadOptional(file.KeyPath)]), password),
                _ when file.KeyPath is { Length: > 0 } => throw new InvalidDataException("a separate key file requires the store type PEM"),

                // Detect the format from the content. Java reads both formats under either type, and keytool writes PKCS12 into .jks files.
                "PKCS12" or "JKS" => bytes is [DerSequence, ..]
                    ? X509CertificateLoader.LoadPkcs12Collection(bytes, password)
                    : JavaKeyStore.Load(bytes, password),
                _ => throw new InvalidDataException(
                    "the store type must be PEM, PKCS12 or JKS, set by .type or by the file extension (to convert other formats, run "
                    + "keytool -importkeystore -deststoretype PKCS12)"),
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or InvalidDataException or ArgumentException)
        {
            throw new ServerConfigurationException($"Cannot load the certificates in '{location}': {e.Message}");
        }
    }

    /// <summary>Hashes a certificate store and its password and key files, to detect when a renewal replaces any of them.</summary>
    public static byte[] Fingerprint(CertificateStoreFile file)
    {
        if (file.Location is null)
            return [];

        return [.. new[] { file.Location, file.PasswordPath, file.KeyPath }.SelectMany(static path => SHA256.HashData(ReadOptional(path)))];
    }

    private static string TypeOf(CertificateStoreFile file) => file.Type?.ToUpperInvariant() ?? Path.GetExtension(file.Location!).ToUpperInvariant() switch
    {
        ".PEM" => "PEM",
        ".P12" or ".PFX" or ".PKCS12" => "PKCS12",
        ".JKS" => "JKS",
        var other => other,
    };

    private static string PasswordOf(CertificateStoreFile file) => file.PasswordPath is { Length: > 0 } path
        ? Encoding.UTF8.GetString(ReadBounded(path)).TrimEnd('\r', '\n')
        : file.Password ?? "";

    private static byte[] ReadOptional(string? path) => string.IsNullOrEmpty(path) ? [] : ReadBounded(path);

    private static byte[] ReadBounded(string path)
    {
        using FileStream stream = File.OpenRead(path);
        if (stream.Length > LargestFile)
            throw new InvalidDataException($"{path} is {stream.Length} bytes long; the limit is {LargestFile}");

        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return bytes;
    }

    private static X509Certificate2Collection LoadPem(string text, string password)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(text);
        if (all.Count == 0)
            throw new InvalidDataException("the file contains no certificate");
        if (!text.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            return all;

        bool isEncrypted = text.Contains("BEGIN ENCRYPTED PRIVATE KEY-----", StringComparison.Ordinal);
        X509Certificate2 withKey = isEncrypted ? X509Certificate2.CreateFromEncryptedPem(text, text, password) : X509Certificate2.CreateFromPem(text, text);
        all[0].Dispose();
        all[0] = Usable(withKey);
        return all;
    }

    /// <summary>Reimports a certificate on Windows, where TLS cannot use a private key that exists only in memory.</summary>
    public static X509Certificate2 Usable(X509Certificate2 certificate)
    {
        if (!OperatingSystem.IsWindows())
            return certificate;

        using (certificate)
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
    }
}
