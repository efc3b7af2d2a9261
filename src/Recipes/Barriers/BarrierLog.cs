using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class BarrierLog
{
    [LoggerMessage(3430, LogLevel.Warning,
        "Another barrier or znode was created under the barrier {Path}. That closes this barrier, and keeps it from opening while the other "
        + "exists. Rename one of them, so that the names are not nested. This warning is logged once.")]
    public static partial void BarrierNested(this ILogger logger, ZnodePath path);
}
