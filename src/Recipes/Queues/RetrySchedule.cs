namespace Coordination.Recipes;

/// <summary>The items that have failed or crashed, and when the consumers of one client try each of them again.</summary>
internal sealed class RetrySchedule(TimeProvider time)
{
    private static readonly Backoff Delays = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    private static readonly Comparer<Retry> ByDueTime = Comparer<Retry>.Create(
        static (x, y) => x.Due != y.Due ? x.Due.CompareTo(y.Due) : string.CompareOrdinal(x.Name, y.Name));

    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private readonly Dictionary<string, Retry> _byName = new(StringComparer.Ordinal);
    private readonly SortedSet<Retry> _byDueTime = new(ByDueTime);
    private readonly HashSet<string> _atGate = new(StringComparer.Ordinal);
    private long _stamps;

    /// <summary>The stamp of the latest attempt to begin, of those that completed their item.</summary>
    private long _latestSuccess;

    /// <summary>Whether a crashed item is due, but waits for the <see cref="CrashGate"/>.</summary>
    public bool WaitsAtGate
    {
        get
        {
            lock (_gate)
                return _atGate.Count > 0;
        }
    }

    /// <summary>The time until the next retry, which is zero if one is due and null if there is none.</summary>
    public TimeSpan? UntilNext
    {
        get
        {
            // Round up, because a timer truncates to milliseconds and would fire early.
            lock (_gate)
            {
                return _byDueTime.Min is { } next
                    ? TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling((next.Due - Now).TotalMilliseconds)))
                    : null;
            }
        }
    }

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>Returns the delay after a failure. <paramref name="previous"/> is zero for an item's first failure.</summary>
    public static TimeSpan DelayAfter(TimeSpan previous) => Delays.After(previous, lasted: TimeSpan.Zero);

    /// <summary>Returns a number that orders the beginnings and failures of attempts.</summary>
    public long NextStamp() => Interlocked.Increment(ref _stamps);

    public void Succeed(long began)
    {
        lock (_gate)
            _latestSuccess = Math.Max(_latestSuccess, began);
    }

    /// <summary>Makes a free item due, unless it is being delayed.</summary>
    public void Offer(string name)
    {
        lock (_gate)
        {
            Retry? retry = _byName.GetValueOrDefault(name);
            if (retry is null or { IsOverdue: true })
                Move(name, Now);
        }
    }

    /// <summary>Skips an item for a time, without counting a failure.</summary>
    /// <param name="isAtGate">Whether <see cref="OpenGate"/> ends the wait early.</param>
    public void Defer(string name, TimeSpan wait, bool isAtGate = false)
    {
        lock (_gate)
        {
            Move(name, Now + wait);
            if (isAtGate)
                _atGate.Add(name);
        }
    }

    public void OpenGate()
    {
        lock (_gate)
            Array.ForEach([.. _atGate], name => Move(name, Now));
    }

    /// <summary>Records a failed attempt.</summary>
    /// <returns>The delay until the next one, and whether another item has been begun and completed since the first failure of this one.</returns>
    public (TimeSpan Delay, bool HaveOthersSucceeded) Fail(string name)
    {
        lock (_gate)
        {
            Retry? before = _byName.GetValueOrDefault(name);
            TimeSpan delay = DelayAfter(before?.Delay ?? TimeSpan.Zero);
            Schedule(new(name, delay, Now + delay) { FirstFailure = before?.FirstFailure ?? NextStamp() });
            return (delay, before?.FirstFailure < _latestSuccess);
        }
    }

    /// <summary>Returns the item that has been due longest, or null. If it is not free, it is due again when it is offered.</summary>
    public string? TakeDue()
    {
        lock (_gate)
        {
            if (_byDueTime.Min is not { } next || next.Due > Now)
                return null;
            if (next.Delay > TimeSpan.Zero)
                Schedule(next with { Due = Now + next.Delay, IsOverdue = true });
            else
                Remove(next.Name);
            return next.Name;
        }
    }

    public void Forget(string name)
    {
        lock (_gate)
            Remove(name);
    }

    private void Move(string name, TimeSpan due) =>
        Schedule(_byName.GetValueOrDefault(name) is { } known ? known with { Due = due, IsOverdue = false } : new(name, TimeSpan.Zero, due));

    private void Schedule(Retry retry)
    {
        Remove(retry.Name);
        _byName.Add(retry.Name, retry);
        _byDueTime.Add(retry);
    }

    private void Remove(string name)
    {
        if (_byName.Remove(name, out Retry? retry))
            _byDueTime.Remove(retry);
        _atGate.Remove(name);
    }

    private sealed record Retry(string Name, TimeSpan Delay, TimeSpan Due, bool IsOverdue = false)
    {
        /// <summary>The stamp of the item's first failure, or null before it.</summary>
        public long? FirstFailure { get; init; }
    }
}
