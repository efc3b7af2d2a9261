using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that guard a transaction with a handle that does not implement <see cref="IFenced"/>.</summary>
public static class GuardingExtensions
{
    /// <summary>
    /// Makes the transaction fail unless all locks are still held. If a lock is already known to be lost, the transaction fails without
    /// being sent.
    /// </summary>
    /// <param name="transaction">The transaction to guard.</param>
    /// <param name="holder">The handle of the composite lock.</param>
    /// <returns>The same transaction, so that calls can be chained.</returns>
    public static IZnodeTransaction GuardedBy(this IZnodeTransaction transaction, IDistributedCompositeLockHandle holder)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ArgumentNullException.ThrowIfNull(holder);
        foreach (IFenced hold in holder.Holds)
            transaction.GuardedBy(hold);
        return transaction;
    }

    /// <summary>
    /// Makes the transaction fail unless the lease is still held. If the lease is already known to be lost, the transaction fails without
    /// being sent.
    /// </summary>
    /// <param name="transaction">The transaction to guard.</param>
    /// <param name="holder">The handle of the semaphore lease.</param>
    /// <returns>The same transaction, so that calls can be chained.</returns>
    public static IZnodeTransaction GuardedBy(this IZnodeTransaction transaction, IDistributedSemaphoreHandle holder)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ArgumentNullException.ThrowIfNull(holder);
        return transaction.GuardedBy(new Lease(holder));
    }

    /// <summary>
    /// Adapts a lease to <see cref="IFenced"/>. A lease has no fencing token, but a guarded transaction does not read it.
    /// </summary>
    private sealed class Lease(IDistributedSemaphoreHandle holder) : IFenced
    {
        public ZnodePath? HolderPath => holder.HolderPath;

        public CancellationToken HandleLostToken => holder.HandleLostToken;

        public long FencingToken => throw new NotSupportedException("A semaphore lease has no fencing token.");

        public TimeSpan SafeFor => holder.SafeFor;

        public ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => holder.ConfirmAsync(cancellationToken);
    }
}
