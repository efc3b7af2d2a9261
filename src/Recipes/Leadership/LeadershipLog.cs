using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class LeadershipLog
{
    [LoggerMessage(3100, LogLevel.Information, "Became the leader of {Path} as {ParticipantId} with fencing token {FencingToken}.")]
    public static partial void TermBegan(this ILogger logger, ZnodePath path, string participantId, long fencingToken);

    [LoggerMessage(3101, LogLevel.Information, "No longer the leader of {Path} as {ParticipantId} (state: {State}).")]
    public static partial void TermEnded(this ILogger logger, ZnodePath path, string participantId, LeadershipState state);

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
}
