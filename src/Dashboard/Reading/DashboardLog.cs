using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>The dashboard's log messages. They never include znode values, which can be secrets.</summary>
internal static partial class DashboardLog
{
    public const string Category = "Coordination.Dashboard";

    [LoggerMessage(5000, LogLevel.Information, "{User} {Action} {Path} in the dashboard.")]
    public static partial void ZnodeChanged(this ILogger logger, string user, string action, string path);

    [LoggerMessage(5001, LogLevel.Error, "The dashboard failed to read data for a page.")]
    public static partial void ReadFailed(this ILogger logger, Exception exception);

    [LoggerMessage(5003, LogLevel.Warning,
        "The dashboard is closed. Outside the Development environment, set its ReadPolicy, LoginToken or TrustLoopback option.")]
    public static partial void DashboardClosed(this ILogger logger);
}
