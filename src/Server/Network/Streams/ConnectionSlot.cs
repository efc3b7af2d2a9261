using System.Net;
using Coordination.Server.Configuration;

namespace Coordination.Server.Network;

/// <summary>One accepted connection's place in the connection limits, which changes when its handshake identifies the client.</summary>
/// <param name="usage">Null if the port does not ask for client certificates.</param>
internal sealed class ConnectionSlot(ConnectionCounter counter, IPAddress address, CertificateUsage? usage)
{
    private bool _isInHandshake = usage is not null;
    private bool _isExtra;
    private bool _isDelayed;

    /// <summary>Whether the connection exceeds its address's limit, unless it presents a certificate.</summary>
    public bool IsExtra => _isExtra;

    public ClientCertificate? Certificate { get; private set; }

    public ConnectionLimit TryTake() => _isInHandshake ? counter.TryBeginHandshake(address, out _isExtra) : counter.TryEnter(address);

    /// <returns>False if the identity has reached its limit. The caller still has to release the slot.</returns>
    public bool TryIdentify(ClientCertificate? certificate)
    {
        if (usage is null)
            return true;
        if (!counter.TryEndHandshake(address, certificate?.Subject))
            return false;

        _isInHandshake = false;
        Certificate = certificate is null ? null : usage.Add(certificate);
        return true;
    }

    /// <inheritdoc cref="ConnectionCounter.TryDelay"/>
    public bool TryDelay() => _isDelayed = counter.TryDelay(address);

    public void Release()
    {
        if (Certificate is not null)
            usage!.Remove(Certificate);
        if (_isDelayed)
            counter.EndDelay();
        else if (_isInHandshake)
            counter.AbandonHandshake(address);
        else
            counter.Leave(address, Certificate?.Subject);
    }
}
