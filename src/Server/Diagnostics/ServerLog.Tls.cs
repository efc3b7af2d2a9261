using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

internal sealed partial class ServerLog
{
    [LoggerMessage(206, LogLevel.Information, "Serving {Endpoint} through TLS")]
    private static partial void LogSecured(ILogger logger, IPEndPoint endpoint);

    [LoggerMessage(230, LogLevel.Error, "TLS handshakes will fail, because {Reason}. Install a valid certificate, or correct the clock")]
    private static partial void LogCertificateNotValid(ILogger logger, string reason);

    [LoggerMessage(501, LogLevel.Information, "Reloaded the TLS certificates. New connections use them")]
    private static partial void LogCertificatesReloaded(ILogger logger);

    [LoggerMessage(502, LogLevel.Error, "Cannot load the changed TLS certificates, so the previous ones remain in use: {Reason}")]
    private static partial void LogCertificatesNotReloaded(ILogger logger, string reason);

    [LoggerMessage(503, LogLevel.Warning, "skipACL=yes: ACLs are not checked, so every client has full access")]
    private static partial void LogAccessListsSkipped(ILogger logger);

    [LoggerMessage(504, LogLevel.Warning,
        "Disconnected {Remote}: its certificate {Subject} is revoked by /zookeeper/revoked/{Key}. The client needs a certificate with a new key")]
    private static partial void LogCertificateRevoked(ILogger logger, EndPoint? remote, string subject, string key);

    public PeerSecurityLog PeerSecurity => new(logger, _throttle);

    public HandshakeLog Handshakes => new(logger, _throttle);

    public void CertificateRevoked(EndPoint? remote, string subject, string key)
    {
        // Throttle each key separately, so that a client that keeps retrying does not hide the others.
        if (_throttle.ShouldLog($"{nameof(CertificateRevoked)} {key}"))
            LogCertificateRevoked(logger, remote, RuntimeLog.Quote(subject), key);
    }

    public void Secured(IPEndPoint endpoint) => LogSecured(logger, endpoint);

    public void CertificateNotValid(string reason) => LogCertificateNotValid(logger, reason);

    public void CertificatesReloaded() => LogCertificatesReloaded(logger);

    public void CertificatesNotReloaded(string reason) => LogCertificatesNotReloaded(logger, reason);

    public void AccessListsSkipped() => LogAccessListsSkipped(logger);
}
