using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class FailureLog
{
    [LoggerMessage(3440, LogLevel.Warning,
        "Cannot update the report of failing work at {Path}, so the tool and the dashboard may not show its state. "
        + "Check the ACL and the quota of {Directory}. Retrying every minute.")]
    public static partial void FailureNotReported(this ILogger logger, ZnodePath path, ZnodePath directory, Exception exception);

    [LoggerMessage(3441, LogLevel.Warning,
        "{Work} of {Path} has reported a failure, its third in a row. It is shown as failing until it reports a success.")]
    public static partial void WorkKeepsFailing(this ILogger logger, string work, ZnodePath path, Exception exception);
}
