using System.Diagnostics.CodeAnalysis;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The notifications that a <see cref="WatchPump"/> has received and not yet processed.</summary>
[Flags]
internal enum WatchSignals
{
    None = 0,

    /// <summary>The watched state may have changed. Read it again.</summary>
    Changed = 1,

    Suspended = 2,

    /// <summary>The client has reconnected. Read everything again.</summary>
    Reconnected = 4,
}

/// <summary>
/// Receives watch notifications on the I/O thread and processes them on the thread pool. Calls to <see cref="StepAsync"/> never overlap,
/// and each handles all pending notifications.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer, and its wait handle is never used.")]
internal abstract class WatchPump(ClientTime time) : IWatchListener
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private CancellationTokenSource? _step;
    private WatchSignals _signals;
    private bool _running;
    private bool _stopped;
    private bool _missed;

    public bool HasEnded => Volatile.Read(ref _stopped);

    /// <inheritdoc/>
    public virtual void OnEvent(WatchEventType type, string path) => Signal(WatchSignals.Changed);

    /// <inheritdoc/>
    public void OnSuspended()
    {
        _missed = true;
        Signal(WatchSignals.Suspended);
    }

    /// <inheritdoc/>
    public void OnReconnected()
    {
        // The first connection is not a reconnect, because no events were missed before it.
        Signal(_missed ? WatchSignals.Reconnected : WatchSignals.Changed);
        _missed = false;
    }

    /// <inheritdoc/>
    public virtual void OnDisarmed() => Signal(WatchSignals.Changed);

    protected void Signal(WatchSignals signals)
    {
        lock (_gate)
        {
            // Suspended discards all pending signals, even Reconnected, because everything is read again after the next reconnect. All
            // other signals are added to the pending ones.
            _signals = signals == WatchSignals.Suspended ? WatchSignals.Suspended : _signals | signals;

            // Cancel the running step, or the stream would appear live while its reads wait for a connection. Cancellation callbacks run on
            // the thread pool.
            if (signals == WatchSignals.Suspended)
                _ = _step?.CancelAsync();
            if (_running || _stopped)
                return;
            _running = true;
        }

        _ = Task.Run(RunAsync);
    }

    protected void StopPump() => Volatile.Write(ref _stopped, true);

    /// <summary>Processes all signals since the last step.</summary>
    /// <param name="suspended">Canceled when the connection is lost. Later steps receive the Suspended and Reconnected signals.</param>
    protected abstract Task StepAsync(WatchSignals signals, CancellationToken suspended);

    /// <summary>Called when a step fails with an error that a reconnect cannot fix.</summary>
    protected abstract void OnFatal(Exception error);

    private async Task RunAsync()
    {
        while (true)
        {
            WatchSignals signals;
            CancellationToken suspended;
            lock (_gate)
            {
                signals = _signals;
                _signals = WatchSignals.None;
                if (signals == WatchSignals.None || _stopped)
                {
                    (_running, _step) = (false, null);
                    return;
                }

                suspended = (_step = new()).Token;
            }

            try
            {
                await StepAsync(signals, suspended);
            }
            catch (OperationCanceledException) when (suspended.IsCancellationRequested)
            {
                // Everything is read again after the reconnect.
            }
            catch (Exception e) when (HasEnded || e is ObjectDisposedException)
            {
                // The watch has no listeners left, or the client is closed. In both cases, other code completes the streams.
            }
            catch (Exception e) when (ServerErrors.IsTransient(e))
            {
                // Retry after a delay, because a failure that leaves the connection open is not followed by a Reconnected signal.
                await Task.Delay(RetryPause, time.Pauses);
                lock (_gate)
                    _signals |= WatchSignals.Changed;
            }
            catch (Exception e)
            {
                StopPump();
                OnFatal(e);
            }
        }
    }
}
