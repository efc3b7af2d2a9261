using Coordination.Recipes;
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

    // Not async, because the attempt leaves its ticket in the caller's execution context.
    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        TimeSpan wait = Validate(timeout ?? Timeout.InfiniteTimeSpan);
        LockTicket? earlier = LockTicket.Latest;
        ValueTask<IDistributedSynchronizationHandle?> started = Start(wait, cancellationToken);
        return OrThrowAsync(started, wait, LockTicket.Latest == earlier ? null : LockTicket.Latest);
    }

    /// <summary>Truncates a timeout to milliseconds and throws synchronously if it is invalid, as DistributedLock does.</summary>
    private static TimeSpan Validate(TimeSpan timeout)
    {
        long milliseconds = (long)timeout.TotalMilliseconds;
        return milliseconds is >= Timeout.Infinite and <= int.MaxValue
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw new ArgumentOutOfRangeException(
                nameof(timeout), timeout, "The timeout must be Timeout.InfiniteTimeSpan, or between 0 and Int32.MaxValue milliseconds.");
    }

    /// <summary>Only an invalid timeout throws synchronously, even if the application has decorated the lock.</summary>
    private ValueTask<IDistributedSynchronizationHandle?> Start(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return attempt(timeout, cancellationToken);
        }
        catch (Exception e)
        {
            return ValueTask.FromException<IDistributedSynchronizationHandle?>(e);
        }
    }

    private async ValueTask<IDistributedSynchronizationHandle> OrThrowAsync(
        ValueTask<IDistributedSynchronizationHandle?> started, TimeSpan timeout, LockTicket? ticket) =>
        await started.ConfigureAwait(false)
            ?? throw new TimeoutException(OneLine(
                Invariant($"Timed out after {(long)timeout.TotalMilliseconds} ms waiting for the {kind} '{name}'. ")
                + (ticket?.Deadlock ?? "Another caller holds it or is ahead in the queue. Increase the timeout, or try again later.")));
}
