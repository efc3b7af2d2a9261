namespace Coordination.Recipes;

/// <summary>
/// Delays the failed items of a queue that the application implements. Such a queue cannot be told to skip an item, and would deliver a
/// disposed one again at once. Each item therefore stays undisposed until its delay ends.
/// </summary>
internal sealed class HeldItems(TimeProvider time, Func<IQueueItem, Task> release) : IAsyncDisposable
{
    /// <summary>How long an item's delay is remembered after its release. Nothing reports that another consumer has completed it.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly Dictionary<string, Failure> _latest = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The number of held items, plus one until disposal.
    private int _pending = 1;

    /// <summary>Takes over the disposal of an item, and returns its delay.</summary>
    /// <param name="delay">The delay that a handler has asked for, or null after a failure.</param>
    public TimeSpan Hold(IQueueItem item, TimeSpan? delay)
    {
        string path = item.Path.ToString();
        Failure failure;
        lock (_gate)
        {
            failure = new(delay ?? RetrySchedule.DelayAfter(_latest.GetValueOrDefault(path)?.Delay ?? TimeSpan.Zero));
            _latest[path] = failure;
        }

        Interlocked.Increment(ref _pending);
        _ = HoldAsync(item, path, failure, _ending.Token);
        return failure.Delay;
    }

    /// <summary>Releases all items now.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        CountDown();
        await _released.Task.WaitAsync(CancellationToken.None);
        _ending.Dispose();
    }

    private async Task HoldAsync(IQueueItem item, string path, Failure failure, CancellationToken ending)
    {
        await Task.Delay(failure.Delay, time, ending).ConfigureAwait(RetryRules.NoThrow);
        _ = ForgetAsync(path, failure, ending);
        await release(item);
        CountDown();
    }

    private async Task ForgetAsync(string path, Failure failure, CancellationToken ending)
    {
        await Task.Delay(Memory, time, ending).ConfigureAwait(RetryRules.NoThrow);
        lock (_gate)
        {
            if (ReferenceEquals(_latest.GetValueOrDefault(path), failure))
                _latest.Remove(path);
        }
    }

    private void CountDown()
    {
        if (Interlocked.Decrement(ref _pending) == 0)
            _released.SetResult();
    }

    private sealed record Failure(TimeSpan Delay);
}
