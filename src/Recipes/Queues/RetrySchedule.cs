namespace Coordination.Recipes;

/// <summary>The items that have failed or crashed, and when one consumer tries each of them again.</summary>
/// <remarks>It is thread-safe, because a decorator of the queue can take the next item while the previous one is being processed.</remarks>
internal sealed class RetrySchedule(TimeProvider time)
{
    private static readonly Backoff Delays = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    private static readonly Comparer<Retry> ByDueTime = Comparer<Retry>.Create(
        static (x, y) => x.Due != y.Due ? x.Due.CompareTo(y.Due) : string.CompareOrdinal(x.Name, y.Name));

    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private readonly Dictionary<string, Retry> _byName = new(StringComparer.Ordinal);
    private readonly SortedSet<Retry> _byDueTime = new(ByDueTime);
    private TimeSpan _othersFirstUntil;
    private TimeSpan? _retryStartedAt;
    private bool _followsRetry;

    /// <summary>
    /// Whether a due retry precedes the untried items. After a retry or a failure, those come first for as long as it lasted, and one of
    /// them follows each retry. Retries therefore get at most half of a busy consumer's attempts and time, and are not delayed forever.
    /// </summary>
    public bool GoesFirst
    {
        get
        {
            lock (_gate)
                return !_followsRetry && Now >= _othersFirstUntil;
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

    public void BeginRetry()
    {
        lock (_gate)
            _retryStartedAt = Now;
    }

    /// <summary>Notes that the picked item has reached the application.</summary>
    public void Delivered()
    {
        lock (_gate)
            _followsRetry = _retryStartedAt is not null;
    }

    /// <summary>Ends the latest attempt, whose time includes the round trips that locked and released its item.</summary>
    public void EndAttempt()
    {
        lock (_gate)
        {
            if (_retryStartedAt is { } start)
                PutOthersFirst(Now - start);
            _retryStartedAt = null;
        }
    }

    /// <summary>Makes a free item due, unless this consumer is delaying it.</summary>
    public void Offer(string name)
    {
        lock (_gate)
        {
            Retry? retry = _byName.GetValueOrDefault(name);
            if (retry is null or { IsOverdue: true })
                Schedule(new(name, retry?.Delay ?? TimeSpan.Zero, Now));
        }
    }

    /// <summary>Skips an item for a time, without counting a failure.</summary>
    public void Defer(string name, TimeSpan wait)
    {
        lock (_gate)
            Schedule(new(name, _byName.GetValueOrDefault(name)?.Delay ?? TimeSpan.Zero, Now + wait));
    }

    /// <summary>Records a failed attempt and returns the delay until the next one.</summary>
    public TimeSpan Postpone(string name, TimeSpan lasted)
    {
        lock (_gate)
        {
            TimeSpan delay = DelayAfter(_byName.GetValueOrDefault(name)?.Delay ?? TimeSpan.Zero);
            Schedule(new(name, delay, Now + delay));
            PutOthersFirst(lasted);
            return delay;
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

    private void PutOthersFirst(TimeSpan lasted) => _othersFirstUntil = new(Math.Max(_othersFirstUntil.Ticks, (Now + lasted).Ticks));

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
    }

    private sealed record Retry(string Name, TimeSpan Delay, TimeSpan Due, bool IsOverdue = false);
}
