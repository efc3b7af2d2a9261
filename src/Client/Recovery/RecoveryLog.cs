using Microsoft.Extensions.Logging;

namespace Coordination.Client;

internal static partial class RecoveryLog
{
    [LoggerMessage(80, LogLevel.Information, "Ended session 0x{SessionId:x}, which a terminated process left open. Its locks and registrations are released")]
    public static partial void AbandonedSessionEnded(this ILogger logger, long sessionId);

    [LoggerMessage(81, LogLevel.Warning, "Cannot use the recovery directory {Directory}, so a crashed process keeps its locks until its session expires. {Reason}")]
    public static partial void RecoveryDirectoryUnusable(this ILogger logger, string directory, string reason);

    [LoggerMessage(82, LogLevel.Warning, "Cannot recover the session in {File}. If its process has ended, its locks are released when it expires. {Reason}")]
    public static partial void RecoveryFailed(this ILogger logger, string file, string reason);

    [LoggerMessage(83, LogLevel.Information, "Ignoring the recovery file {File}, because {Reason}")]
    public static partial void RecoveryFileIgnored(this ILogger logger, string file, string reason);

    [LoggerMessage(84, LogLevel.Warning, "Cannot erase the recovery file of session 0x{SessionId:x}, so that session cannot be exported. {Reason}")]
    public static partial void RecoveryFileNotErased(this ILogger logger, long sessionId, string reason);
}
