using System.Net;

namespace Coordination.Server.Network;

/// <summary>
/// The distinct certificates of open connections, and the expired ones that clients keep presenting. Without the latter, the warning about
/// a certificate would end when its client is locked out. Thread-safe.
/// </summary>
internal sealed class CertificateUsage(TimeProvider time)
{
    private const int MaxRejected = 256;

    private static readonly TimeSpan RejectionRetention = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<ClientCertificate, (ClientCertificate Shared, int Connections)> _open = [];
    private readonly List<(ClientCertificate Certificate, IPAddress Address, long Timestamp)> _rejected = [];

    /// <returns>An equal object that all connections with this certificate share.</returns>
    public ClientCertificate Add(ClientCertificate certificate)
    {
        lock (_gate)
        {
            (ClientCertificate shared, int connections) = _open.GetValueOrDefault(certificate, (certificate, 0));
            _open[shared] = (shared, connections + 1);
            return shared;
        }
    }

    public void Remove(ClientCertificate certificate)
    {
        lock (_gate)
        {
            if (_open.Remove(certificate, out (ClientCertificate Shared, int Connections) use) && use.Connections > 1)
                _open[use.Shared] = (use.Shared, use.Connections - 1);
        }
    }

    public void AddRejected(ClientCertificate expired, IPAddress address)
    {
        lock (_gate)
        {
            _rejected.RemoveAll(entry => entry.Certificate == expired && entry.Address.Equals(address));
            if (_rejected.Count == MaxRejected)
                _rejected.RemoveAt(0);
            _rejected.Add((expired, address, time.GetTimestamp()));
        }
    }

    public ClientCertificate[] ReadOpen()
    {
        lock (_gate)
            return [.. _open.Keys];
    }

    public List<(ClientCertificate Certificate, IPAddress Address)> ReadRejected()
    {
        lock (_gate)
        {
            _rejected.RemoveAll(entry => time.GetElapsedTime(entry.Timestamp) >= RejectionRetention);
            return _rejected.ConvertAll(static entry => (entry.Certificate, entry.Address));
        }
    }
}
