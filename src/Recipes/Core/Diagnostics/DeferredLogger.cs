using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>Buffers log entries until the application's logger exists. A full buffer drops its oldest entry.</summary>
internal sealed class DeferredLogger(int capacity) : ILogger
{
    private readonly Lock _gate = new();
    private readonly Queue<Action<ILogger>> _kept = new();
    private volatile ILogger? _target;

    /// <summary>Writes the buffered entries to the logger, and sends all later entries directly to it.</summary>
    public void Attach(ILogger logger)
    {
        Action<ILogger>[] kept;
        lock (_gate)
        {
            (_target, kept) = (logger, [.. _kept]);
            _kept.Clear();
        }

        foreach (Action<ILogger> write in kept)
            write(new ShieldedLogger(logger));
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => _target?.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => _target?.IsEnabled(logLevel) ?? logLevel > LogLevel.Trace;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (_target is not null || !TryKeep(logLevel, eventId, state, exception, formatter))
            _target!.Log(logLevel, eventId, state, exception, formatter);
    }

    private bool TryKeep<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        lock (_gate)
        {
            if (_target is not null)
                return false;
            if (_kept.Count == capacity)
                _kept.Dequeue();
            _kept.Enqueue(logger =>
            {
                if (logger.IsEnabled(level))
                    logger.Log(level, id, state, exception, formatter);
            });
            return true;
        }
    }
}
