using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Wraps the application's logger and swallows its exceptions. Recipes log between related steps and on background threads, where an
/// exception could prevent the release of a lock or crash the process. Users' text is escaped by <see cref="OneLineLogger"/>.
/// </summary>
internal sealed class ShieldedLogger(ILogger inner) : ILogger
{
    private readonly OneLineLogger _inner = new(inner);

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull
    {
        try
        {
            return _inner.BeginScope(state);
        }
        catch (Exception)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel)
    {
        try
        {
            return _inner.IsEnabled(logLevel);
        }
        catch (Exception)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        try
        {
            _inner.Log(logLevel, eventId, state, exception, formatter);
        }
        catch (Exception)
        {
            // The logger itself failed, so the error cannot be reported.
        }
    }
}
