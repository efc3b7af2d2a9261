namespace Coordination.Recipes;

/// <summary>
/// Decides whether one consumer's due retry precedes the untried items. After a retry or a failure, those come first for as long as it
/// lasted, and one of them follows each retry. Retries therefore get at most half of a busy consumer's attempts and time, and are not delayed
/// forever.
/// </summary>
/// <remarks>It is thread-safe, because a decorator of the queue can take the next item while the previous one is being processed.</remarks>
internal sealed class RetryShare(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private TimeSpan _othersFirstUntil;
    private TimeSpan? _retryStartedAt;
    private bool _followsRetry;

    public bool RetryGoesFirst
    {
        get
        {
            lock (_gate)
                return !_followsRetry && Now >= _othersFirstUntil;
        }
    }

    private TimeSpan Now => time.GetElapsedTime(_start);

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

    public void PutOthersFirst(TimeSpan lasted)
    {
        lock (_gate)
            _othersFirstUntil = new(Math.Max(_othersFirstUntil.Ticks, (Now + lasted).Ticks));
    }
}
