using Medallion.Threading;

namespace Coordination.DistributedLockAdapter;

/// <summary>Implements the four acquire methods that every DistributedLock primitive has.</summary>
internal sealed class Acquirer(
    string kind, string name, Func<TimeSpan, CancellationToken, ValueTask<IDistributedSynchronizationHandle?>> attempt)
{
    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(TryAcquireAsync(timeout, cancellationToken));

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(AcquireAsync(timeout, cancellationToken));

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        attempt(Validate(timeout), cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        AcquireOrThrowAsync(Validate(timeout ?? Timeout.InfiniteTimeSpan), cancellationToken);

    /// <summary>Truncates a timeout to milliseconds and throws synchronously if it is invalid, as DistributedLock does.</summary>
    private static TimeSpan Validate(TimeSpan timeout)
    {
        long milliseconds = (long)timeout.TotalMilliseconds;
        return milliseconds is >= Timeout.Infinite and <= int.MaxValue
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw new ArgumentOutOfRangeException(
                nameof(timeout), timeout, "The timeout must be Timeout.InfiniteTimeSpan, or between 0 and Int32.MaxValue milliseconds.");
    }

    private async ValueTask<IDistributedSynchronizationHandle> AcquireOrThrowAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await attempt(timeout, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException(
                Invariant($"Timed out after {(long)timeout.TotalMilliseconds} ms waiting for the {kind} '{name}'. ")
                + "Another caller holds it or is ahead in the queue. Increase the timeout, or try again later.");
}
