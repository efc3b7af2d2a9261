using System.Collections.Concurrent;
using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>The log of one source. It buffers entries until a logger is attached, because configuration is loaded before logging is set up.</summary>
internal sealed partial class ConfigurationLog(string root = "")
{
    private const int Capacity = 100;

    /// <summary>The problems that have been logged since the last successful load. Retries do not log them again.</summary>
    private readonly ConcurrentDictionary<string, string> _problems = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _warnings = new(StringComparer.Ordinal);

    public DeferredLogger Logger { get; } = new(Capacity);

    public void Attach(ILogger logger) => Logger.Attach(logger);

    public void Failed(Exception exception)
    {
        if (IsNew(_problems, exception is ConnectionUnavailableException ? nameof(ConnectionUnavailableException) : exception.Message, Capacity))
            LogFailed(Logger, root, exception);
    }

    public void Unsettled(int passes)
    {
        if (IsNew(_problems, nameof(Unsettled), Capacity))
            LogUnsettled(Logger, root, passes);
    }

    public void Recovered() => _problems.Clear();

    /// <summary>Logs each warning once.</summary>
    public void Warn(ConfigurationWarning[] warnings)
    {
        foreach (ConfigurationWarning warning in warnings.Where(warning => IsNew(_warnings, warning.Message, SubtreeSnapshot.MaxZnodes)))
            LogWarning(Logger, root, PrintableText.Clean(warning.Message));
    }

    /// <summary>Logs each flag once.</summary>
    public void Filtered(string[] flags)
    {
        foreach (string flag in flags.Where(flag => IsNew(_warnings, flag, SubtreeSnapshot.MaxZnodes)).Select(static flag => PrintableText.Clean(flag)))
            LogFiltered(Logger, root, flag);
    }

    [LoggerMessage(3200, LogLevel.Information, "Loaded configuration from {Root} ({Keys} keys).")]
    public static partial void LogLoaded(ILogger logger, string root, int keys);

    [LoggerMessage(3206, LogLevel.Information, "Configuration under {Root} changed: {Changes}.")]
    public static partial void LogChanged(ILogger logger, string root, string changes);

    [LoggerMessage(3201, LogLevel.Warning, "Configuration under {Root} could not be loaded. Keeping the current values.")]
    public static partial void LogFailed(ILogger logger, string root, Exception exception);

    [LoggerMessage(3202, LogLevel.Warning, "Configuration under {Root} is unavailable. Starting {How}. {Reason}")]
    public static partial void LogStarted(ILogger logger, string root, string how, string reason);

    [LoggerMessage(3203, LogLevel.Warning,
        "Configuration under {Root} changed during each of {Passes} attempts to read it. Retrying when the writes stop.")]
    public static partial void LogUnsettled(ILogger logger, string root, int passes);

    [LoggerMessage(3207, LogLevel.Warning, "Part of the configuration under {Root} is not used as written. {Problem}")]
    public static partial void LogIgnored(ILogger logger, string root, string problem);

    [LoggerMessage(3210, LogLevel.Warning, "Configuration under {Root} may not have its intended effect. {Warning}")]
    public static partial void LogWarning(ILogger logger, string root, string warning);

    [LoggerMessage(3204, LogLevel.Warning, "Cannot read or write the fallback file {File}. Check its path, permissions and content.")]
    public static partial void LogFallbackFailed(ILogger logger, string file, Exception exception);

    [LoggerMessage(3209, LogLevel.Warning,
        "Cannot report the rollout status of {Root}. The configuration still applies. Allow creating {Path}, or turn off ReportStatus.")]
    public static partial void LogReportFailed(ILogger logger, string root, string path, Exception exception);

    [LoggerMessage(3205, LogLevel.Error,
        "A change listener threw after configuration under {Root} was reloaded. The new values apply, but it may have missed them.")]
    public static partial void LogListenerThrew(ILogger logger, string root, Exception exception);

    [LoggerMessage(3211, LogLevel.Warning,
        "A change listener or the setup of options has blocked for {Seconds} s on the configuration under {Root}. Monitors get no changes until it returns.")]
    public static partial void LogListenerBlocked(ILogger logger, string root, int seconds);

    [LoggerMessage(3215, LogLevel.Warning, "A change to the configuration under {Root} was stored with a warning. {Warning}")]
    public static partial void LogCommitWarning(ILogger logger, string root, string warning);

    [LoggerMessage(3216, LogLevel.Information, "Configuration under {Root} has filters for '{Flag}'. They replace that flag's value from an earlier source.")]
    public static partial void LogFiltered(ILogger logger, string root, string flag);

    [LoggerMessage(3230, LogLevel.Warning, "Ignoring the fallback file {File}, because it has the values of {Writer} and not those of {Reader}.")]
    public static partial void LogForeignFallback(ILogger logger, string file, string writer, string reader);

    private static bool IsNew(ConcurrentDictionary<string, string> logged, string text, int capacity)
    {
        if (logged.Count > capacity)
            logged.Clear();
        return logged.TryAdd(text, text);
    }
}
