using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class PersistentNodeLog
{
    [LoggerMessage(3302, LogLevel.Warning, "Failed to create or update {Path}. Retrying in {Delay}.")]
    public static partial void RegistrationFailed(this ILogger logger, ZnodePath path, TimeSpan delay, Exception exception);

    [LoggerMessage(3303, LogLevel.Warning,
        "{Path} already exists and has another owner (session 0x{Owner:x}; 0 if not ephemeral). Waiting for it to be deleted.")]
    public static partial void RegistrationTaken(this ILogger logger, ZnodePath path, long owner);

    [LoggerMessage(3308, LogLevel.Warning,
        "{Path} was not deleted because the client was disposed first. The znode is not ephemeral, so delete it manually.")]
    public static partial void NodeLeftBehind(this ILogger logger, ZnodePath path);

    [LoggerMessage(3309, LogLevel.Warning,
        "Another handle of this client already maintains {Path}. Waiting until that handle is disposed.")]
    public static partial void PathKept(this ILogger logger, ZnodePath path);
}
