using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>The log events about the cancellation tokens that recipes give to the application.</summary>
internal static partial class TokenLog
{
    [LoggerMessage(3110, LogLevel.Error,
        "A callback on a cancellation token threw an exception. The token is canceled anyway. Handle exceptions inside the callback.")]
    public static partial void TokenCallbackThrew(this ILogger logger, Exception exception);
}
