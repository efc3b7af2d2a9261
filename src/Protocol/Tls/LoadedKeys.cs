using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Protocol;

/// <summary>
/// The certificates with private keys that a client, a server or the tool has loaded. Windows keeps each key on disk until its certificate
/// is disposed or finalized, and no finalizer runs when a process exits. The references are weak, so a replaced certificate is finalized
/// after its last connection. Thread-safe.
/// </summary>
internal sealed class LoadedKeys
{
    private readonly List<WeakReference<X509Certificate2>> _certificates = [];

    /// <summary>Loads a client's certificate, and builds its chain without a network request.</summary>
    public SslStreamCertificateContext Load(string file, string? keyFile, string? password)
    {
        X509Certificate2Collection all = Add(CertificateLoader.LoadIdentity(file, keyFile, password));
        return SslStreamCertificateContext.Create(all.First(static certificate => certificate.HasPrivateKey), all, offline: true);
    }

    /// <summary>Takes ownership of the certificates that have a private key, and returns the collection.</summary>
    public X509Certificate2Collection Add(X509Certificate2Collection loaded)
    {
        lock (_certificates)
        {
            _certificates.RemoveAll(static reference => !reference.TryGetTarget(out _));
            _certificates.AddRange(loaded.Where(static one => one.HasPrivateKey).Select(static one => new WeakReference<X509Certificate2>(one)));
        }

        return loaded;
    }

    /// <summary>Disposes the certificates. Call it after the owner's last connection has closed.</summary>
    public void Release()
    {
        lock (_certificates)
        {
            foreach (WeakReference<X509Certificate2> reference in _certificates)
            {
                if (reference.TryGetTarget(out X509Certificate2? certificate))
                    certificate.Dispose();
            }

            _certificates.Clear();
        }
    }
}
