using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>All log events of this assembly. A lost connection logs one entry when the outage begins and one when it ends.</summary>
internal static partial class Log
{
    [LoggerMessage(1, LogLevel.Information, "Connected to {Server} with new session 0x{SessionId:x} (session timeout {Timeout})")]
    public static partial void SessionCreated(this ILogger logger, string server, long sessionId, TimeSpan timeout);

    [LoggerMessage(2, LogLevel.Information, "Reconnected to {Server} and resumed session 0x{SessionId:x} after {Outage}")]
    public static partial void SessionResumed(this ILogger logger, string server, long sessionId, TimeSpan outage);

    [LoggerMessage(3, LogLevel.Warning, "Lost the connection to {Server}: {Reason}. Session 0x{SessionId:x} is suspended")]
    public static partial void Suspended(this ILogger logger, string server, string reason, long sessionId);

    [LoggerMessage(4, LogLevel.Warning, "Session 0x{SessionId:x} is lost: {Reason}")]
    public static partial void SessionLost(this ILogger logger, long sessionId, string reason);

    [LoggerMessage(5, LogLevel.Warning, "Cannot connect to any server. {Failures} Retrying")]
    public static partial void Unreachable(this ILogger logger, string failures);

    [LoggerMessage(
        6,
        LogLevel.Error,
        "The server's data was replaced or lost: it is at zxid 0x{Zxid:x}, but this client has seen 0x{Seen:x}. "
        + "Znodes may be missing or outdated, and fencing tokens may repeat")]
    public static partial void HistoryReset(this ILogger logger, long seen, long zxid);

    [LoggerMessage(30, LogLevel.Warning, "The servers were restored from a backup. Znodes may be missing or outdated. Fencing tokens keep increasing")]
    public static partial void HistoryRestored(this ILogger logger);

    [LoggerMessage(31, LogLevel.Error, "The servers have started without data or have a new identity, so their data was lost. Znodes may be missing, and fencing tokens may repeat")]
    public static partial void IdentityChanged(this ILogger logger);

    [LoggerMessage(7, LogLevel.Error, "The server rejected the client's credentials, and the client is closed. Check the credentials")]
    public static partial void AuthenticationFailed(this ILogger logger);

    [LoggerMessage(8, LogLevel.Critical, "The client's I/O thread failed unexpectedly, and the client is closed. Create a new client")]
    public static partial void LoopFailed(this ILogger logger, Exception exception);

    [LoggerMessage(60, LogLevel.Error, "The client's I/O thread failed unexpectedly. Reconnecting")]
    public static partial void LoopRecovering(this ILogger logger, Exception exception);

    [LoggerMessage(9, LogLevel.Error, "A subscriber threw an exception and was unsubscribed. Handle exceptions inside the subscriber")]
    public static partial void SubscriberFailed(this ILogger logger, Exception exception);

    [LoggerMessage(
        20,
        LogLevel.Error,
        "A callback on a cancellation token threw an exception. The token is canceled anyway. Handle exceptions inside the callback")]
    public static partial void TokenCallbackFailed(this ILogger logger, Exception exception);

    [LoggerMessage(10, LogLevel.Warning, "Abandoned the guaranteed delete of {Path}: {Reason}")]
    public static partial void DeleteGivenUp(this ILogger logger, string path, string reason);

    [LoggerMessage(11, LogLevel.Information, "The server does not support recursive watches. Watching each znode under {Path} separately")]
    public static partial void RecursiveWatchMissing(this ILogger logger, string path);

    [LoggerMessage(12, LogLevel.Error, "The client cannot connect because the embedded server failed to start")]
    public static partial void EndpointFailed(this ILogger logger, Exception exception);

    [LoggerMessage(13, LogLevel.Error, "Server {Server} does not support {Operation}. Upgrade it to ZooKeeper {Oldest} or later")]
    public static partial void ServerTooOld(this ILogger logger, string server, OpCode operation, Version oldest);

    [LoggerMessage(
        14,
        LogLevel.Warning,
        "Server {Server} apparently does not support {Operation}: the connection was closed {Times} times instead of a response. "
        + "The client uses a fallback if there is one. Upgrade the server")]
    public static partial void OperationMissing(this ILogger logger, string server, OpCode operation, int times);

    [LoggerMessage(
        15, LogLevel.Information, "Using the embedded server. The configured connection string, including any chroot, is ignored")]
    public static partial void ConnectionStringIgnored(this ILogger logger);

    [LoggerMessage(40, LogLevel.Warning, "Cannot read the ensemble's members. Keeping the current server list and retrying")]
    public static partial void EnsembleNotFollowed(this ILogger logger, Exception exception);

    [LoggerMessage(41, LogLevel.Warning, "FollowEnsemble keeps the current server list, because a member lists no {Port}. Add it to each server.N line")]
    public static partial void EnsembleLacksPorts(this ILogger logger, string port);

    [LoggerMessage(16, LogLevel.Error, "SASL authentication with {Server} failed, and the client is closed: {Reason}")]
    public static partial void SaslFailed(this ILogger logger, string server, string reason);

    [LoggerMessage(17, LogLevel.Information, "Now using the renewed client certificate in {File} ({Certificate})")]
    public static partial void CertificateRenewed(this ILogger logger, string file, string certificate);

    [LoggerMessage(18, LogLevel.Warning, "Cannot use the changed certificate file {File}, so the client keeps its current certificate. {Reason}")]
    public static partial void CertificateUnusable(this ILogger logger, string file, string reason);

    [LoggerMessage(70, LogLevel.Warning, "The client certificate ({Certificate}) expires soon. Renew it, and replace {File}")]
    public static partial void CertificateExpiring(this ILogger logger, string certificate, string file);

    [LoggerMessage(71, LogLevel.Error, "The client certificate ({Certificate}) has expired, so the client cannot reconnect. Renew it, and replace {File}")]
    public static partial void CertificateExpired(this ILogger logger, string certificate, string file);

    [LoggerMessage(
        55,
        LogLevel.Warning,
        "The client was used before this application's own server was registered, for example by a read of stored configuration. "
        + "The application cannot start while the quorum needs that server. Register the server first")]
    public static partial void ServerRegisteredTooLate(this ILogger logger);

    [LoggerMessage(
        51,
        LogLevel.Warning,
        "{Key} from {Provider} overrides the connection string in the folder that {Setting} names. That provider may have read it from "
        + "appsettings.json. To use the folder's servers, move the key to appsettings.Development.json or remove it")]
    public static partial void SettingsDirectoryOverridden(this ILogger logger, string key, string provider, string setting);
}
