using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Buffers log entries until a logger is attached, because configuration is loaded before logging is set up. A full buffer drops its oldest
/// entry.
/// </summary>
internal sealed partial class ConfigurationLog
{
    private const int Capacity = 100;

    private readonly Lock _gate = new();
    private readonly Queue<Action<ILogger>> _kept = new();

    /// <summary>The problems that have been logged since the last successful load. Retries do not log them again.</summary>
    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private ConfigurationWarning[] _warnings = [];
    private ILogger? _logger;

    /// <summary>Writes the buffered entries to the logger, and sends all later entries directly to it.</summary>
    public void Attach(ILogger logger)
    {
        Action<ILogger>[] kept;
        lock (_gate)
        {
            _logger = logger;
            kept = [.. _kept];
            _kept.Clear();
        }

        foreach (Action<ILogger> line in kept)
            line(logger);
    }

    public void Loaded(string root, int keys) => Write(l => LogLoaded(l, root, keys));

    public void Changed(string root, string changes) => Write(l => LogChanged(l, root, changes));

    public void Failed(string root, Exception exception) => WriteOnce(
        exception is ConnectionUnavailableException ? nameof(ConnectionUnavailableException) : exception.Message,
        l => LogFailed(l, root, exception));

    public void Recovered()
    {
        lock (_gate)
            _reported.Clear();
    }

    public void Ignored(string root, string problem) => Write(l => LogIgnored(l, root, problem));

    /// <summary>Logs the warnings that the previous call did not have.</summary>
    public void Warn(string root, ConfigurationWarning[] warnings)
    {
        foreach (ConfigurationWarning warning in warnings.Except(Interlocked.Exchange(ref _warnings, warnings)))
            Write(l => LogWarning(l, root, InstanceReport.Clean(warning.Message)));
    }

    public void Started(string root, string how, string reason) => Write(l => LogStarted(l, root, how, reason));

    public void Unsettled(string root, int passes) => WriteOnce(nameof(Unsettled), l => LogUnsettled(l, root, passes));

    public void FallbackFailed(string file, Exception exception) => Write(l => LogFallbackFailed(l, file, exception));

    public void ListenerThrew(string root, Exception exception) => Write(l => LogListenerThrew(l, root, exception));

    public void ReportFailed(string root, string path, Exception exception) => Write(l => LogReportFailed(l, root, path, exception));

    [LoggerMessage(3208, LogLevel.Warning, "The new configuration for {Options} is invalid. Keeping the last valid values. {Reason}")]
    public static partial void LogInvalidOptions(ILogger logger, string options, string reason, Exception? exception);

    private void WriteOnce(string problem, Action<ILogger> line)
    {
        lock (_gate)
        {
            if (_reported.Count == Capacity)
                _reported.Clear();
            if (!_reported.Add(problem))
                return;
        }

        Write(line);
    }

    private void Write(Action<ILogger> line)
    {
        ILogger? logger;
        lock (_gate)
        {
            logger = _logger;
            if (logger is null)
            {
                if (_kept.Count == Capacity)
                    _kept.Dequeue();
                _kept.Enqueue(line);
            }
        }

        if (logger is not null)
            line(logger);
    }

    [LoggerMessage(3200, LogLevel.Information, "Loaded configuration from {Root} ({Keys} keys).")]
    private static partial void LogLoaded(ILogger logger, string root, int keys);

    [LoggerMessage(3206, LogLevel.Information, "Configuration under {Root} changed: {Changes}.")]
    private static partial void LogChanged(ILogger logger, string root, string changes);

    [LoggerMessage(3201, LogLevel.Warning, "Configuration under {Root} could not be loaded. Keeping the current values.")]
    private static partial void LogFailed(ILogger logger, string root, Exception exception);

    [LoggerMessage(3202, LogLevel.Warning, "Configuration under {Root} is unavailable. Starting {How}. {Reason}")]
    private static partial void LogStarted(ILogger logger, string root, string how, string reason);

    [LoggerMessage(3203, LogLevel.Warning,
        "Configuration under {Root} changed during each of {Passes} attempts to read it. Retrying when the writes stop.")]
    private static partial void LogUnsettled(ILogger logger, string root, int passes);

    [LoggerMessage(3207, LogLevel.Warning, "Part of the configuration under {Root} is not used as written. {Problem}")]
    private static partial void LogIgnored(ILogger logger, string root, string problem);

    [LoggerMessage(3210, LogLevel.Warning, "Configuration under {Root} may not have its intended effect. {Warning}")]
    private static partial void LogWarning(ILogger logger, string root, string warning);

    [LoggerMessage(3204, LogLevel.Warning, "Cannot read or write the fallback file {File}. Check its path, permissions and content.")]
    private static partial void LogFallbackFailed(ILogger logger, string file, Exception exception);

    [LoggerMessage(3209, LogLevel.Warning,
        "Cannot report the rollout status of {Root}. The configuration still applies. Allow creating {Path}, or turn off ReportStatus.")]
    private static partial void LogReportFailed(ILogger logger, string root, string path, Exception exception);

    [LoggerMessage(3205, LogLevel.Error,
        "A change listener threw after configuration under {Root} was reloaded. The new values apply, but it may have missed them.")]
    private static partial void LogListenerThrew(ILogger logger, string root, Exception exception);
}
