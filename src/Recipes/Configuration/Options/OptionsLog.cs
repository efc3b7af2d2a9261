using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal static partial class OptionsLog
{
    [LoggerMessage(3208, LogLevel.Warning, "The new configuration for {Options} is invalid. Keeping the last valid values. {Reason}")]
    public static partial void LogInvalidOptions(ILogger logger, string options, string reason, Exception? exception);

    [LoggerMessage(3212, LogLevel.Warning, "The setup of {Options} failed once and then succeeded. The current values apply.")]
    public static partial void LogSetupRetried(ILogger logger, string options, Exception? exception);

    [LoggerMessage(3213, LogLevel.Warning, "The setup of {Options} failed with the current values. Retrying in the background.")]
    public static partial void LogSetupFailed(ILogger logger, string options, Exception? exception);

    [LoggerMessage(3214, LogLevel.Warning,
        "The fallback file {File} was not written, because the host never started and validated {Options}. Start the host, or read those options.")]
    public static partial void LogFallbackNotWritten(ILogger logger, string file, string options);

    [LoggerMessage(3220, LogLevel.Error, "A subscriber to {Options} threw an exception and may have missed a value. It will receive the next one.")]
    public static partial void LogSubscriberContinues(ILogger logger, string options, Exception exception);
}
