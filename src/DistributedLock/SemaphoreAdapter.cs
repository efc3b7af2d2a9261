using Medallion.Threading;

namespace Coordination.DistributedLockAdapter;

internal sealed class SemaphoreAdapter(string name, Recipes.IDistributedSemaphore recipe) : IDistributedSemaphore
{
    private readonly Acquirer _lease =
        new("semaphore", recipe.Name, (timeout, token) => SemaphoreHandleAdapter.WrapAsync(recipe.TryAcquireAsync(timeout, token)));

    public string Name => name;

    public int MaxCount => recipe.MaxCount;

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        _lease.TryAcquire(timeout, cancellationToken);

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        _lease.Acquire(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        _lease.TryAcquireAsync(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        _lease.AcquireAsync(timeout, cancellationToken);
}
