using Medallion.Threading;

namespace Coordination.DistributedLockAdapter;

internal sealed class LockAdapter(string name, Recipes.IDistributedLock recipe) : IDistributedLock
{
    private readonly Acquirer _lock =
        new("lock", recipe.Name, (timeout, token) => LockHandleAdapter.WrapAsync(recipe.TryAcquireAsync(timeout, token)));

    public string Name => name;

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        _lock.TryAcquire(timeout, cancellationToken);

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        _lock.Acquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        _lock.TryAcquireAsync(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        _lock.AcquireAsync(timeout, cancellationToken);
}
