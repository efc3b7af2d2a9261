using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Logs the connections that end with their TLS handshake. A client that keeps retrying does not hide another known client.</summary>
internal sealed partial class HandshakeLog(ILogger logger, LogThrottle throttle)
{
    /// <summary>Untrusted certificates share one entry in the throttle, because a client can make any number of them.</summary>
    private const int OtherRejectionsPerInterval = 5;

    public void HandshakeFailed(IPEndPoint remote, string reason)
    {
        if (throttle.ShouldLog(nameof(HandshakeFailed)))
            LogHandshakeFailed(logger, remote, reason);
    }

    public void CertificateRejected(IPEndPoint remote, string reason, string? expiredKey)
    {
        bool isDue = expiredKey is null
            ? throttle.ShouldLog(nameof(CertificateRejected), OtherRejectionsPerInterval)
            : throttle.ShouldLog($"{nameof(CertificateRejected)} {expiredKey}");
        if (isDue)
            LogHandshakeFailed(logger, remote, reason);
    }

    public void IdentityRefused(IPEndPoint remote, string subject)
    {
        string quoted = RuntimeLog.Quote(subject);
        if (throttle.ShouldLog($"{nameof(IdentityRefused)} {quoted}"))
            LogIdentityRefused(logger, remote, quoted);
    }

    [LoggerMessage(205, LogLevel.Warning, "Disconnected {Remote}: the TLS handshake failed: {Reason}")]
    private static partial void LogHandshakeFailed(ILogger logger, IPEndPoint remote, string reason);

    [LoggerMessage(239, LogLevel.Warning,
        "Rejected {Remote}: {Subject} has reached maxClientCnxns at this address. Check that application for clients that it does not dispose")]
    private static partial void LogIdentityRefused(ILogger logger, IPEndPoint remote, string subject);
}
