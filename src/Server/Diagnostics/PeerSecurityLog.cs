using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Messages about the identity of peers: events 860 to 879, 907 and 920. Failures are rate-limited, as any host can cause them.</summary>
internal sealed partial class PeerSecurityLog(ILogger logger, LogThrottle throttle)
{
    public void Secured(string tls, string sasl) => LogSecured(logger, tls, sasl);

    public void LearnerRejected(EndPoint? remote, string reason)
    {
        if (throttle.ShouldLog(nameof(LearnerRejected)))
            LogLearnerRejected(logger, remote, reason);
    }

    public void ElectionHandshakeFailed(long server, string reason)
    {
        if (throttle.ShouldLog(nameof(ElectionHandshakeFailed)))
            LogElectionHandshakeFailed(logger, server, reason);
    }

    public void ForeignIgnored(IPAddress address, long sid)
    {
        if (throttle.ShouldLog(nameof(ForeignIgnored)))
            PeerCheckLog.LogForeignIgnored(logger, address, sid);
    }

    public void OwnCertificateDistrusted(string reason) => LogOwnCertificateDistrusted(logger, reason);

    [LoggerMessage(920, LogLevel.Error,
        "The next election may fail, because {Reason}. Add the issuer to ssl.quorum.trustStore, or install a certificate from a trusted issuer")]
    private static partial void LogOwnCertificateDistrusted(ILogger logger, string reason);

    [LoggerMessage(860, LogLevel.Information, "Between members, TLS is {Tls} and SASL is {Sasl}")]
    private static partial void LogSecured(ILogger logger, string tls, string sasl);

    [LoggerMessage(861, LogLevel.Warning, "Rejected the quorum connection from {Remote}: {Reason}")]
    private static partial void LogLearnerRejected(ILogger logger, EndPoint? remote, string reason);

    [LoggerMessage(862, LogLevel.Warning, "Cannot secure the election connection to server {Sid} at {Reason}")]
    private static partial void LogElectionHandshakeFailed(ILogger logger, long sid, string reason);
}
