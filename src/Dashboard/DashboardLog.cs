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

    /// <summary>Logged as a warning, because production logs often omit lower levels and the log is the only source of the token.</summary>
    [LoggerMessage(5002, LogLevel.Warning, "The dashboard has no ReadPolicy, so viewers need a login token. To sign in, open {Url}")]
    public static partial void LoginTokenGenerated(this ILogger logger, string url);
}
