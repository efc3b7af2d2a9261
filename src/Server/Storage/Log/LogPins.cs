using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>Stops purges from deleting the log entries after a zxid, until the pin is disposed or the pinned logs grow too large.</summary>
internal sealed class LogPin(LogPins pins, Zxid after) : IDisposable
{
    private long _after = after.Value;
    private volatile bool _isBroken;

    /// <summary>The zxid after which log entries are kept. It never decreases.</summary>
    public Zxid After
    {
        get => new(Volatile.Read(ref _after));
        set => Volatile.Write(ref _after, value.Value);
    }

    /// <summary>
    /// Whether the pin was revoked, so that a purge may delete its entries. The lagging member for which they were being read then needs a
    /// snapshot.
    /// </summary>
    public bool IsBroken => _isBroken;

    /// <inheritdoc/>
    public void Dispose() => pins.Remove(this);

    internal void Break() => _isBroken = true;
}

/// <summary>
/// Tracks the pins that readers hold on log files. If the logs that are kept only for pins exceed <c>budget</c> bytes, the oldest pins are
/// broken (revoked). Thread-safe.
/// </summary>
internal sealed class LogPins(long budget)
{
    private readonly Lock _gate = new();
    private readonly List<LogPin> _pins = [];

    public LogPin Add(Zxid after)
    {
        LogPin pin = new(this, after);
        lock (_gate)
            _pins.Add(pin);
        return pin;
    }

    /// <summary>Revokes all pins. Call it after the log was truncated or replaced, so that no reader continues with the old log.</summary>
    public void BreakAll()
    {
        lock (_gate)
        {
            _pins.ForEach(static pin => pin.Break());
            _pins.Clear();
        }
    }

    /// <summary>Decides which purgeable logs must be kept for the pins, and breaks the pins that exceed the budget.</summary>
    /// <param name="logs">All logs, oldest first, with their lengths.</param>
    /// <param name="firstKept">The index of the first log that stays regardless of pins.</param>
    /// <returns>The index of the first log to keep.</returns>
    public int Keep(IReadOnlyList<(Zxid First, long Length)> logs, int firstKept)
    {
        lock (_gate)
        {
            long space = budget;
            int affordable = firstKept;
            while (affordable > 0 && logs[affordable - 1].Length <= space)
                space -= logs[--affordable].Length;

            int kept = firstKept;
            foreach (LogPin pin in _pins)
            {
                int needed = FirstNeeded(logs, pin.After);
                if (needed < affordable)
                    pin.Break();
                else
                    kept = Math.Min(kept, needed);
            }

            _pins.RemoveAll(static pin => pin.IsBroken);
            return kept;
        }
    }

    internal void Remove(LogPin pin)
    {
        lock (_gate)
            _pins.Remove(pin);
    }

    private static int FirstNeeded(IReadOnlyList<(Zxid First, long Length)> logs, Zxid after)
    {
        int needed = 0;
        for (int i = 0; i < logs.Count && logs[i].First <= after.Next; i++)
            needed = i;
        return needed;
    }
}
