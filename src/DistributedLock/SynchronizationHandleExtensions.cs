using Coordination.Client;
using Medallion.Threading;

namespace Coordination.DistributedLockAdapter;

/// <summary>Provides extension methods for DistributedLock's handles.</summary>
public static class SynchronizationHandleExtensions
{
    /// <summary>Creates a token source that is canceled when the handle is lost or the caller's token is canceled.</summary>
    /// <remarks>
    /// For a handle of this adapter, the source is canceled together with the handle's own token. Any other handle, including the
    /// one that <c>AcquireAllLocks</c> returns, gets an ordinary linked source.
    /// </remarks>
    /// <param name="handle">The handle of a lock, a reader-writer lock or a semaphore.</param>
    /// <param name="cancellationToken">The caller's token.</param>
    /// <returns>The source, whose token is the one to pass to the protected work. Dispose it when the work ends.</returns>
    public static CancellationTokenSource CreateLinkedTokenSource(
        this IDistributedSynchronizationHandle handle, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(handle);
        return handle switch
        {
            IFenced fenced => fenced.CreateLinkedTokenSource(cancellationToken),
            SemaphoreHandleAdapter lease => lease.CreateLinkedTokenSource(cancellationToken),
            _ => CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, handle.HandleLostToken),
        };
    }
}
