using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Writes to the application's logger on the thread pool, in order, so that a logger that blocks or throws cannot delay or crash the I/O
/// thread, which enforces the session deadline.
/// </summary>
internal sealed class BackgroundLogger(ILogger inner, TimeProvider time) : ILogger, IThreadPoolWorkItem
{
    // The maximum number of queued entries; further ones are dropped. Even an outage logs only two, so only a blocked logger reaches it.
    private const int Bound = 1024;

    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(1);

    private readonly Queue<(Action Write, ExecutionContext? Scope)> _waiting = new();
    private bool _running;

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => inner.BeginScope(state);

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel)
    {
        try
        {
            return inner.IsEnabled(logLevel);
        }
        catch (Exception)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        TryAdd(() => inner.Log(logLevel, eventId, state, exception, formatter));

    /// <summary>Waits up to one second for the queued log entries to be written. Never throws.</summary>
    public async Task WrittenAsync()
    {
        lock (_waiting)
        {
            if (!_running)
                return;
        }

        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!TryAdd(written.SetResult))
            return;
        await written.Task.WaitAsync(FlushTimeout, time)
            .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    void IThreadPoolWorkItem.Execute()
    {
        while (true)
        {
            (Action Write, ExecutionContext? Scope) next;
            lock (_waiting)
            {
                if (!_waiting.TryDequeue(out next))
                {
                    _running = false;
                    return;
                }
            }

            try
            {
                if (next.Scope is { } scope)
                    ExecutionContext.Run(scope, static write => ((Action)write!)(), next.Write);
                else
                    next.Write();
            }
            catch (Exception)
            {
                // The logger itself failed, so the error cannot be reported.
            }
        }
    }

    private bool TryAdd(Action write)
    {
        lock (_waiting)
        {
            if (_waiting.Count == Bound)
                return false;

            // Capture the execution context, so that the entry keeps the caller's scopes and trace.
            _waiting.Enqueue((write, ExecutionContext.Capture()));
            if (_running)
                return true;
            _running = true;
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        return true;
    }
}
