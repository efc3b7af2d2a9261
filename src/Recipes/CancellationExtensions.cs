namespace Coordination.Recipes;

/// <summary>
/// Provides overloads that take a cancellation token without a timeout. Each uses the default timeout: a method whose name starts with
/// <c>Try</c> does not wait, and the others wait indefinitely. To wait for a lock in a request, pass a timeout as well.
/// </summary>
/// <remarks>
/// They are extension methods so that a call such as <c>AcquireAsync(default)</c> is not ambiguous, and so that a test double does not have
/// to implement them.
/// </remarks>
public static class CancellationExtensions
{
    /// <inheritdoc cref="IDistributedLock.AcquireAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask<IDistributedLockHandle> AcquireAsync(this IDistributedLock mutex, CancellationToken cancellationToken) =>
        mutex.AcquireAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IDistributedLock.TryAcquireAsync(TimeSpan, CancellationToken)"/>
    public static ValueTask<IDistributedLockHandle?> TryAcquireAsync(this IDistributedLock mutex, CancellationToken cancellationToken) =>
        mutex.TryAcquireAsync(TimeSpan.Zero, cancellationToken);

    /// <inheritdoc cref="IDistributedCompositeLock.AcquireAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask<IDistributedCompositeLockHandle> AcquireAsync(
        this IDistributedCompositeLock locks, CancellationToken cancellationToken) =>
        locks.AcquireAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IDistributedCompositeLock.TryAcquireAsync(TimeSpan, CancellationToken)"/>
    public static ValueTask<IDistributedCompositeLockHandle?> TryAcquireAsync(
        this IDistributedCompositeLock locks, CancellationToken cancellationToken) =>
        locks.TryAcquireAsync(TimeSpan.Zero, cancellationToken);

    /// <inheritdoc cref="IDistributedReaderWriterLock.AcquireReadLockAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask<IDistributedLockHandle> AcquireReadLockAsync(
        this IDistributedReaderWriterLock mutex, CancellationToken cancellationToken) =>
        mutex.AcquireReadLockAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IDistributedReaderWriterLock.TryAcquireReadLockAsync(TimeSpan, CancellationToken)"/>
    public static ValueTask<IDistributedLockHandle?> TryAcquireReadLockAsync(
        this IDistributedReaderWriterLock mutex, CancellationToken cancellationToken) =>
        mutex.TryAcquireReadLockAsync(TimeSpan.Zero, cancellationToken);

    /// <inheritdoc cref="IDistributedReaderWriterLock.AcquireWriteLockAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask<IDistributedWriteLockHandle> AcquireWriteLockAsync(
        this IDistributedReaderWriterLock mutex, CancellationToken cancellationToken) =>
        mutex.AcquireWriteLockAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IDistributedReaderWriterLock.TryAcquireWriteLockAsync(TimeSpan, CancellationToken)"/>
    public static ValueTask<IDistributedWriteLockHandle?> TryAcquireWriteLockAsync(
        this IDistributedReaderWriterLock mutex, CancellationToken cancellationToken) =>
        mutex.TryAcquireWriteLockAsync(TimeSpan.Zero, cancellationToken);

    /// <inheritdoc cref="IDistributedSemaphore.AcquireAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask<IDistributedSemaphoreHandle> AcquireAsync(
        this IDistributedSemaphore semaphore, CancellationToken cancellationToken) =>
        semaphore.AcquireAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IDistributedSemaphore.TryAcquireAsync(TimeSpan, CancellationToken)"/>
    public static ValueTask<IDistributedSemaphoreHandle?> TryAcquireAsync(
        this IDistributedSemaphore semaphore, CancellationToken cancellationToken) =>
        semaphore.TryAcquireAsync(TimeSpan.Zero, cancellationToken);

    /// <inheritdoc cref="IDistributedSemaphore.AcquireAsync(int, TimeSpan?, CancellationToken)"/>
    public static ValueTask<IDistributedSemaphoreLeases> AcquireAsync(
        this IDistributedSemaphore semaphore, int count, CancellationToken cancellationToken) =>
        semaphore.AcquireAsync(count, timeout: null, cancellationToken);

    /// <inheritdoc cref="IDistributedSemaphore.TryAcquireAsync(int, TimeSpan, CancellationToken)"/>
    public static ValueTask<IDistributedSemaphoreLeases?> TryAcquireAsync(
        this IDistributedSemaphore semaphore, int count, CancellationToken cancellationToken) =>
        semaphore.TryAcquireAsync(count, TimeSpan.Zero, cancellationToken);

    /// <inheritdoc cref="IDistributedBarrier.WaitAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask WaitAsync(this IDistributedBarrier barrier, CancellationToken cancellationToken) =>
        barrier.WaitAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IDistributedDoubleBarrier.EnterAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask<IBarrierStay> EnterAsync(this IDistributedDoubleBarrier barrier, CancellationToken cancellationToken) =>
        barrier.EnterAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IBarrierStay.LeaveAsync(TimeSpan?, CancellationToken)"/>
    public static ValueTask LeaveAsync(this IBarrierStay stay, CancellationToken cancellationToken) =>
        stay.LeaveAsync(timeout: null, cancellationToken);

    /// <inheritdoc cref="IJobLease.TryBeginAsync(TimeSpan, CancellationToken)"/>
    public static ValueTask<IJobRun?> TryBeginAsync(this IJobLease lease, CancellationToken cancellationToken) =>
        lease.TryBeginAsync(TimeSpan.Zero, cancellationToken);
}
