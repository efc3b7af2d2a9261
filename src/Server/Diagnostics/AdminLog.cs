using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Messages of the HTTP ports: events 880 to 899. Messages that any caller can trigger are rate-limited.</summary>
internal sealed partial class AdminLog(ILogger logger, LogThrottle throttle)
{
    public void AdminServerStarted(string scheme, IPEndPoint endpoint) => LogAdminServerStarted(logger, scheme, endpoint);

    public void PrometheusStarted(IPEndPoint endpoint) => LogPrometheusStarted(logger, endpoint);

    public void CommandAuthorized(string command, IPAddress remote) => LogCommandAuthorized(logger, command, remote);

    public void CommandDenied(string command, IPAddress remote, string reason)
    {
        if (throttle.ShouldLog("Denied AdminServer commands"))
            LogCommandDenied(logger, command, remote, reason);
    }

    public void HandshakeFailed(EndPoint? remote, string reason)
    {
        if (throttle.ShouldLog("Failed HTTPS handshakes"))
            LogHttpsHandshakeFailed(logger, remote, reason);
    }

    public void RequestFailed(Exception exception)
    {
        if (throttle.ShouldLog("Failed HTTP requests"))
            LogHttpRequestFailed(logger, exception);
    }

    public void UntrustedClosed(string subject, string address)
    {
        string quoted = RuntimeLog.Quote(subject);
        LogUntrustedClosed(logger, quoted, address);
    }

    [LoggerMessage(880, LogLevel.Information, "The AdminServer is listening on {Scheme}://{Endpoint}")]
    private static partial void LogAdminServerStarted(ILogger logger, string scheme, IPEndPoint endpoint);

    [LoggerMessage(881, LogLevel.Information, "Serving Prometheus metrics on http://{Endpoint}/metrics")]
    private static partial void LogPrometheusStarted(ILogger logger, IPEndPoint endpoint);

    [LoggerMessage(882, LogLevel.Information, "Authorized the AdminServer command {Command} from {Remote}")]
    private static partial void LogCommandAuthorized(ILogger logger, string command, IPAddress remote);

    [LoggerMessage(883, LogLevel.Warning,
        "Denied the AdminServer command {Command} from {Remote}: {Reason}. To admit an identity, list it in coordination.adminUsers, "
        + "whose default is super")]
    private static partial void LogCommandDenied(ILogger logger, string command, IPAddress remote, string reason);

    [LoggerMessage(884, LogLevel.Warning, "The HTTPS handshake with {Remote} failed: {Reason}")]
    private static partial void LogHttpsHandshakeFailed(ILogger logger, EndPoint? remote, string reason);

    [LoggerMessage(885, LogLevel.Error, "An HTTP request failed unexpectedly")]
    private static partial void LogHttpRequestFailed(ILogger logger, Exception exception);

    [LoggerMessage(886, LogLevel.Information, "Closed the connection with {Subject} at {Address}, because its authority is no longer trusted")]
    private static partial void LogUntrustedClosed(ILogger logger, string subject, string address);
}
