using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>Reads certificate stores in PEM, PKCS12 and JKS format. Error messages never contain the password.</summary>
internal static class CertificateFiles
{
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
                "PEM" => CertificateLoader.LoadPem($"{SettingsFile.Decode(bytes)}\n{SettingsFile.Decode(ReadOptional(file.KeyPath))}", null, password),
                _ when file.KeyPath is { Length: > 0 } => throw new InvalidDataException("a separate key file requires the store type PEM"),

                // Detect the format from the content. Java reads both formats under either type, and keytool writes PKCS12 into .jks files.
                "PKCS12" or "JKS" => bytes is [DerSequence, ..]
                    ? CertificateLoader.LoadPkcs12(bytes, password)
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

        byte[][] contents = [ReadOptional(file.Location), ReadPassword(file.PasswordPath), ReadOptional(file.KeyPath)];
        return [.. contents.SelectMany(static content => SHA256.HashData(content))];
    }

    private static string TypeOf(CertificateStoreFile file) => file.Type?.ToUpperInvariant() ?? Path.GetExtension(file.Location!).ToUpperInvariant() switch
    {
        ".PEM" => "PEM",
        ".P12" or ".PFX" or ".PKCS12" => "PKCS12",
        ".JKS" => "JKS",
        var other => other,
    };

    private static string PasswordOf(CertificateStoreFile file) => file.PasswordPath is { Length: > 0 } path
        ? Encoding.UTF8.GetString(ReadPassword(path)).TrimEnd('\r', '\n')
        : file.Password ?? "";

    private static byte[] ReadOptional(string? path) => string.IsNullOrEmpty(path) ? [] : ReadBounded(path);

    private static byte[] ReadBounded(string path) => SettingsFile.Read(path, limitInMiB: 1);

    private static byte[] ReadPassword(string? path) => string.IsNullOrEmpty(path) || Path.Exists(path)
        ? ReadOptional(path)
        : throw new IOException($"the file in passwordPath {PastedContent.MissingSecretFile}");
}
