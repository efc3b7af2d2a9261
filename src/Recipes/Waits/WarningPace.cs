using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Logs one client's deadlock warnings, at most one a second. A program that passes its handles on causes a false alarm at every timeout.
/// Only one timeout of each kind therefore waits for its turn, which keeps those alarms from crowding out other cycles. Thread-safe.
/// </summary>
internal sealed class WarningPace
{
    private const int MaxPending = 16;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Queue<Warning> _pending = new();
    private bool _isLogging;

    /// <summary>Logs a cycle through a hold, now or later. Returns false if it is dropped, which a wait that goes on never is.</summary>
    public bool TryLog(Hold held, LockCycle cycle, bool hasTimedOut)
    {
        var warning = new Warning(held, cycle, hasTimedOut ? (held.Queue.Path.Parent, cycle.Locks.Count) : null);
        lock (_gate)
        {
            if (_isLogging)
            {
                if (hasTimedOut && (_pending.Count >= MaxPending || _pending.Any(other => other.Kind == warning.Kind)))
                    return false;
                _pending.Enqueue(warning);
                return true;
            }

            _isLogging = true;
        }

        Log(warning);

        // The later warnings must not appear in this caller's trace and log scopes.
        using (ExecutionContext.SuppressFlow())
            _ = LogPendingAsync(held.Context.Time);
        return true;
    }

    private static void Log(Warning warning)
    {
        try
        {
            warning.Held.Context.Logger.PossibleDeadlock(warning.Cycle.Text, LockCycle.Remedy);
        }
        catch (Exception)
        {
            // A logger that fails must neither fail the lock nor stop the later warnings.
        }
    }

    private async Task LogPendingAsync(TimeProvider time)
    {
        while (true)
        {
            await Task.Delay(Interval, time);
            Warning? next;
            lock (_gate)
            {
                // A backlog skips the cycles that have ended.
                while (_pending.TryDequeue(out next) && _pending.Count >= MaxPending && !next.Held.IsHeld)
                {
                }

                _isLogging = next is not null;
            }

            if (next is null)
                return;
            Log(next);
        }
    }

    /// <param name="Kind">What similar timeouts have in common, or null for a wait that goes on.</param>
    private sealed record Warning(Hold Held, LockCycle Cycle, (ZnodePath Directory, int Length)? Kind);
}
