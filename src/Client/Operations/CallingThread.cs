using System.Runtime.ExceptionServices;

namespace Coordination.Client;

/// <summary>
/// Runs client calls on the thread of a caller that must implement a synchronous interface. Every continuation is posted back to that
/// blocked thread, so the call does not need the thread pool, whose threads may all be blocked in the same way.
/// </summary>
internal sealed class CallingThread : SynchronizationContext
{
    private readonly Queue<(SendOrPostCallback Step, object? State)> _steps = new();
    private bool _hasEnded;

    private CallingThread()
    {
    }

    /// <summary>Runs asynchronous work to completion on this thread. The work must await only members of the client.</summary>
    public static T Run<T>(Func<Task<T>> work)
    {
        SynchronizationContext? before = Current;
        var thread = new CallingThread();
        SetSynchronizationContext(thread);
        try
        {
            T result = default!;
            ExceptionDispatchInfo? failure = null;
            _ = CompleteAsync();
            while (thread.Next() is { } next)
                next.Step(next.State);
            failure?.Throw();
            return result;

            async Task CompleteAsync()
            {
                try
                {
                    result = await work();
                }
                catch (Exception e)
                {
                    failure = ExceptionDispatchInfo.Capture(e);
                }

                thread.End();
            }
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }

    /// <inheritdoc/>
    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_steps)
        {
            if (!_hasEnded)
            {
                _steps.Enqueue((d, state));
                Monitor.Pulse(_steps);
                return;
            }
        }

        // Background work that the call started can outlive it, and continues on the thread pool.
        ThreadPool.QueueUserWorkItem(static late => late.Step(late.State), (Step: d, State: state), preferLocal: false);
    }

    /// <inheritdoc/>
    public override SynchronizationContext CreateCopy() => this;

    private (SendOrPostCallback Step, object? State)? Next()
    {
        lock (_steps)
        {
            while (_steps.Count == 0 && !_hasEnded)
                Monitor.Wait(_steps);
            return _steps.TryDequeue(out var next) ? next : null;
        }
    }

    private void End()
    {
        lock (_steps)
            _hasEnded = true;
    }
}
