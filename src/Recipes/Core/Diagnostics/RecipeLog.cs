using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// The recipes' log events. The ID ranges are stable and start at 3000 for contenders, 3100 for leadership, 3200 for configuration, 3300
/// for discovery, 3400 for values, 3410 for partitions and 3420 for queues.
/// </summary>
internal static partial class RecipeLog
{
    [LoggerMessage(3000, LogLevel.Debug, "Acquired {Path} with fencing token {FencingToken}.")]
    public static partial void HoldAcquired(this ILogger logger, ZnodePath path, long fencingToken);

    [LoggerMessage(3001, LogLevel.Warning, "Lost ownership of {Path} (cause: {Cause}). Work that depends on it must stop.")]
    public static partial void HoldLost(this ILogger logger, ZnodePath path, HoldLoss cause);

    [LoggerMessage(3002, LogLevel.Warning,
        "Deletion of {Path} was not confirmed. Cleanup continues in the background until the znode or its session is gone.")]
    public static partial void ReleaseUnconfirmed(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3003, LogLevel.Warning,
        "{Path} has {Count} children that are not part of this recipe, such as '{Name}'. Give each recipe a path of its own.")]
    public static partial void ForeignChildren(this ILogger logger, ZnodePath path, int count, string name);

    [LoggerMessage(3004, LogLevel.Warning,
        "The sequence counter of {Path} is at {Sequence}, near its limit of 2147483647. To reset it, delete that znode while it is empty.")]
    public static partial void SequenceRunsOut(this ILogger logger, ZnodePath path, int sequence);

    [LoggerMessage(3005, LogLevel.Information,
        "Lost the queue position {Path} because its session ended or the znode was deleted. Rejoining at the end of the queue.")]
    public static partial void Reentering(this ILogger logger, ZnodePath path);

    [LoggerMessage(3006, LogLevel.Error,
        "A subscriber threw an exception and was unsubscribed. Handle exceptions in the subscriber to keep receiving updates.")]
    public static partial void SubscriberThrew(this ILogger logger, Exception exception);

    [LoggerMessage(3007, LogLevel.Debug, "A request or watch on {Path} was interrupted by a connection or server error. Continuing.")]
    public static partial void WaitInterrupted(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3008, LogLevel.Information, "Received a request to release {Path}.")]
    public static partial void ReleaseRequested(this ILogger logger, ZnodePath path);

    [LoggerMessage(3009, LogLevel.Warning,
        "A name with a leading, trailing or doubled '/' maps to {Path}, not to {PlainPath}. Processes that spell the name differently "
        + "do not share it, so use one spelling everywhere. This warning is logged once.")]
    public static partial void ExtraSlashInName(this ILogger logger, ZnodePath path, ZnodePath plainPath);

    [LoggerMessage(3010, LogLevel.Warning, "{Subject} failed. Retrying until it succeeds.")]
    public static partial void BackgroundWorkFailed(this ILogger logger, string subject, Exception exception);

    [LoggerMessage(3013, LogLevel.Error,
        "The contender {Path} uses another naming. If its client arrives later and ignores ours, both hold the lock or lead at the same time. "
        + "{Advice} Before you deploy that change, upgrade or stop the instances that run a version before 0.11.0.")]
    public static partial void IncompatibleContender(this ILogger logger, ZnodePath path, string advice);

    [LoggerMessage(3100, LogLevel.Information, "Became the leader of {Path} as {ParticipantId} with fencing token {FencingToken}.")]
    public static partial void TermBegan(this ILogger logger, ZnodePath path, string participantId, long fencingToken);

    [LoggerMessage(3102, LogLevel.Warning, "Failed to join the election at {Path}. Retrying in {Delay}.")]
    public static partial void ElectionFailed(this ILogger logger, ZnodePath path, TimeSpan delay, Exception exception);

    [LoggerMessage(3103, LogLevel.Error,
        "The elected service {Service} failed and is not the leader. It rejoins the election in {Delay}.")]
    public static partial void ElectedServiceThrew(this ILogger logger, string service, TimeSpan delay, Exception exception);

    [LoggerMessage(3104, LogLevel.Warning,
        "The elected service {Service} did not stop within the host's shutdown timeout. Resigning anyway; its work may still be running.")]
    public static partial void ElectedServiceLate(this ILogger logger, string service);

    [LoggerMessage(3105, LogLevel.Information,
        "The elected service {Service} was asked to end its term. Its grace period is {GracePeriod}.")]
    public static partial void HandoverBegan(this ILogger logger, string service, TimeSpan gracePeriod);

    [LoggerMessage(3106, LogLevel.Error,
        "The elected service {Service} failed and has left the election. Restart the application to rejoin it.")]
    public static partial void ElectedServiceStopped(this ILogger logger, string service, Exception exception);

    [LoggerMessage(3300, LogLevel.Information, "Registered service {Service} at {Path}.")]
    public static partial void ServiceRegistered(this ILogger logger, string service, ZnodePath path);

    [LoggerMessage(3301, LogLevel.Information, "Deregistered service {Service} from {Path}.")]
    public static partial void ServiceWithdrawn(this ILogger logger, string service, ZnodePath path);

    [LoggerMessage(3302, LogLevel.Warning, "Failed to create or update {Path}. Retrying in {Delay}.")]
    public static partial void RegistrationFailed(this ILogger logger, ZnodePath path, TimeSpan delay, Exception exception);

    [LoggerMessage(3303, LogLevel.Warning,
        "{Path} already exists and has another owner (session 0x{Owner:x}; 0 if not ephemeral). Waiting for it to be deleted.")]
    public static partial void RegistrationTaken(this ILogger logger, ZnodePath path, long owner);

    [LoggerMessage(3304, LogLevel.Warning, "Skipping the service entry {Path} because it cannot be parsed: {Reason}")]
    public static partial void BrokenServiceEntry(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3306, LogLevel.Warning, "Service {Service} is not registered while it is not ready. {Reason}")]
    public static partial void ServiceNotReady(this ILogger logger, string service, string reason);

    [LoggerMessage(3307, LogLevel.Error, "Cannot run the health checks of service {Service}. Treating it as not ready.")]
    public static partial void ReadinessUnknown(this ILogger logger, string service, Exception exception);

    [LoggerMessage(3308, LogLevel.Warning,
        "{Path} was not deleted because the client was disposed first. The znode is not ephemeral, so delete it manually.")]
    public static partial void NodeLeftBehind(this ILogger logger, ZnodePath path);

    [LoggerMessage(3309, LogLevel.Warning,
        "Another handle of this client already maintains {Path}. Waiting until that handle is disposed.")]
    public static partial void PathKept(this ILogger logger, ZnodePath path);

    [LoggerMessage(3310, LogLevel.Warning,
        "HTTP client '{Client}' shares a primary handler that is already in use and has no connect timeout. Create it as a "
        + "SocketsHttpHandler with a ConnectTimeout, so that requests to an unresponsive machine fail over.")]
    public static partial void ConnectTimeoutMissing(this ILogger logger, string? client);

    [LoggerMessage(3311, LogLevel.Warning,
        "Calls to {Service} go to instance {Instance} in plain text, although other instances have TLS. Give every instance a TLS port, "
        + "or set AllowMixedSchemes to false.")]
    public static partial void SchemesMixed(this ILogger logger, string service, string instance);

    [LoggerMessage(3312, LogLevel.Warning,
        "An HTTP handler retried an unreachable instance of {Service}, which delays or prevents failover. Call AddStandardResilienceHandler(), "
        + "or add your other retry handler, before AddCoordinationServiceDiscovery().")]
    public static partial void FailoverHeldUp(this ILogger logger, string service);

    [LoggerMessage(3305, LogLevel.Error,
        "Cannot register service {Service}. The application keeps running, but callers cannot discover it.")]
    public static partial void RegistrationImpossible(this ILogger logger, string service, Exception exception);

    [LoggerMessage(3400, LogLevel.Warning, "Ignoring an unreadable update of the shared value {Path} and keeping the last value. {Reason}")]
    public static partial void UnreadableValue(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3401, LogLevel.Warning, "Cannot watch the shared value {Path}. The local value may be out of date.")]
    public static partial void ValueNotFollowed(this ILogger logger, ZnodePath path, Exception exception);

    [LoggerMessage(3410, LogLevel.Error, "Processing of partition {Partition} failed. Restarting in {Delay}.")]
    public static partial void PartitionWorkThrew(this ILogger logger, string partition, TimeSpan delay, Exception exception);

    [LoggerMessage(3420, LogLevel.Warning,
        "Skipping the unreadable queue item {Path}. It stays in the queue until you delete it. {Reason}")]
    public static partial void UnreadableItem(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3430, LogLevel.Warning,
        "Another barrier or znode was created under the barrier {Path}. That closes this barrier, and keeps it from opening while the other "
        + "exists. Rename one of them, so that the names are not nested. This warning is logged once.")]
    public static partial void BarrierNested(this ILogger logger, ZnodePath path);
}
