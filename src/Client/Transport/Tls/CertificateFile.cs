using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Client;

/// <summary>A client certificate, and a hash of the files that it was read from.</summary>
internal sealed record ClientCertificate(SslStreamCertificateContext Context, string Hash)
{
    public string Subject { get; } = Context.TargetCertificate.Subject;

    public string Description { get; } = string.Create(
        CultureInfo.InvariantCulture, $"{Context.TargetCertificate.Subject}, valid until {Context.TargetCertificate.NotAfter.ToUniversalTime():u}");
}

/// <summary>Reads the client's certificate and key, and remembers the last pair that a server accepted. Thread-safe.</summary>
internal sealed class CertificateFile(string file, TlsOptions options)
{
    // Loading a key costs more than a handshake, so failed connection attempts must not repeat it.
    private volatile ClientCertificate? _loaded;

    public string Name => file;

    /// <summary>The certificate of the latest established connection.</summary>
    public ClientCertificate? Accepted { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Returns the certificate in the files, which is <see cref="Accepted"/> if they have not changed.</summary>
    public ClientCertificate Read()
    {
        string hash = Hash();
        if (Accepted is { } accepted && accepted.Hash == hash)
            return accepted;
        return _loaded = _loaded is { } loaded && loaded.Hash == hash ? loaded : new(Load(), hash);
    }

    /// <summary>Returns the certificate in the files, or the accepted one while the files are missing or half-written.</summary>
    public ClientCertificate ReadOrKeep()
    {
        try
        {
            return Read();
        }
        catch (Exception) when (Accepted is { } accepted)
        {
            return accepted;
        }
    }

    /// <summary>Identifies the contents of the files. Timestamps and file system events would miss a swapped symbolic link.</summary>
    public string Hash() => HashOf(file) + (options.KeyFile is { } key && !IsPkcs12 ? HashOf(key) : "");

    private bool IsPkcs12 => Path.GetExtension(file).ToUpperInvariant() is ".PFX" or ".P12";

    private static string HashOf(string path)
    {
        // Share the file fully, so that polling does not make the program that replaces it fail.
        using FileStream stream = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return Convert.ToHexString(SHA256.HashData(stream));
    }

    private SslStreamCertificateContext Load()
    {
        X509Certificate2Collection all = [];
        X509Certificate2 own;
        if (IsPkcs12)
        {
            all = X509CertificateLoader.LoadPkcs12CollectionFromFile(file, options.KeyPassword);
            own = all.FirstOrDefault(static certificate => certificate.HasPrivateKey)
                ?? throw new CryptographicException($"{file} contains no certificate with a private key.");
        }
        else
        {
            all.ImportFromPemFile(file);
            using X509Certificate2 inMemory = options.KeyPassword is { } password
                ? X509Certificate2.CreateFromEncryptedPemFile(file, password, options.KeyFile)
                : X509Certificate2.CreateFromPemFile(file, options.KeyFile);

            // Reload the key from PKCS#12, because TLS on Windows rejects an ephemeral key.
            own = X509CertificateLoader.LoadPkcs12(inMemory.Export(X509ContentType.Pkcs12), password: null);
        }

        return SslStreamCertificateContext.Create(own, all, offline: true);
    }
}
