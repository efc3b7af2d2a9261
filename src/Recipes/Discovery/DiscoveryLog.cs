using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class DiscoveryLog
{
    [LoggerMessage(3300, LogLevel.Information, "Registered service {Service} at {Path}.")]
    public static partial void ServiceRegistered(this ILogger logger, string service, ZnodePath path);

    [LoggerMessage(3301, LogLevel.Information, "Deregistered service {Service} from {Path}.")]
    public static partial void ServiceWithdrawn(this ILogger logger, string service, ZnodePath path);

    [LoggerMessage(3304, LogLevel.Warning, "Skipping the service entry {Path} because it cannot be parsed: {Reason}")]
    public static partial void BrokenServiceEntry(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3305, LogLevel.Error,
        "Cannot register service {Service}. The application keeps running, but callers cannot discover it.")]
    public static partial void RegistrationImpossible(this ILogger logger, string service, Exception exception);

    [LoggerMessage(3306, LogLevel.Warning, "Service {Service} is not registered while it is not ready. {Reason}")]
    public static partial void ServiceNotReady(this ILogger logger, string service, string reason);

    [LoggerMessage(3307, LogLevel.Error, "Cannot run the health checks of service {Service}. Treating it as not ready.")]
    public static partial void ReadinessUnknown(this ILogger logger, string service, Exception exception);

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
}
