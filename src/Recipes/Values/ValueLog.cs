using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class ValueLog
{
    [LoggerMessage(3400, LogLevel.Warning, "Ignoring an unreadable update of the shared value {Path} and keeping the last value. {Reason}")]
    public static partial void UnreadableValue(this ILogger logger, ZnodePath path, string reason);

    [LoggerMessage(3401, LogLevel.Warning, "Cannot watch the shared value {Path}. The local value may be out of date.")]
    public static partial void ValueNotFollowed(this ILogger logger, ZnodePath path, Exception exception);
}
