using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>Values are never logged, because they can be secrets.</summary>
internal static partial class DashboardLog
{
    [LoggerMessage(5000, LogLevel.Information, "{User} {Action} {Path} in the dashboard.")]
    public static partial void ZnodeChanged(this ILogger logger, string user, string action, string path);

    [LoggerMessage(5001, LogLevel.Error, "The dashboard failed to read data for a page.")]
    public static partial void ReadFailed(this ILogger logger, Exception exception);
}
