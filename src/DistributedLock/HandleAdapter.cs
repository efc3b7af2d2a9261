using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Medallion.Threading;

namespace Coordination.DistributedLockAdapter;

/// <summary>Releases a recipe's handle as DistributedLock specifies.</summary>
internal abstract class HandleAdapter<THandle>(THandle handle) : IDistributedSynchronizationHandle
    where THandle : class, IAsyncDisposable
{
    [SuppressMessage("Design", "MA0055:Do not use finalizer", Justification = "DistributedLock releases a handle that is garbage collected.")]
    ~HandleAdapter() =>
        ThreadPool.UnsafeQueueUserWorkItem(static abandoned => _ = abandoned.DisposeAsync().AsTask(), Handle, preferLocal: false);

    public abstract CancellationToken HandleLostToken { get; }

    protected THandle Handle { get; } = handle;

    /// <summary>
    /// Blocks until the lock is released, unlike the recipes' own handles. DistributedLock's callers expect the lock to be free when this
    /// method returns.
    /// </summary>
    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Blocking.Wait(Handle.DisposeAsync());
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Handle.DisposeAsync();
    }
}

internal sealed class LockHandleAdapter(IDistributedLockHandle handle) : HandleAdapter<IDistributedLockHandle>(handle), IFenced
{
    public override CancellationToken HandleLostToken => Handle.HandleLostToken;

    public long FencingToken => Handle.FencingToken;

    public TimeSpan SafeFor => Handle.SafeFor;

    public ZnodePath? HolderPath => Handle.HolderPath;

    public static async ValueTask<IDistributedSynchronizationHandle?> WrapAsync<THandle>(ValueTask<THandle?> attempt)
        where THandle : class, IDistributedLockHandle =>
        await attempt.ConfigureAwait(false) is { } acquired ? new LockHandleAdapter(acquired) : null;

    public ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => Handle.ConfirmAsync(cancellationToken);

    public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        Handle.CreateLinkedTokenSource(cancellationToken);
}

/// <summary>The handle of a semaphore lease. It has no fencing token, because concurrent holders have no order.</summary>
internal sealed class SemaphoreHandleAdapter(IDistributedSemaphoreHandle handle) : HandleAdapter<IDistributedSemaphoreHandle>(handle)
{
    public override CancellationToken HandleLostToken => Handle.HandleLostToken;

    public static async ValueTask<IDistributedSynchronizationHandle?> WrapAsync(ValueTask<IDistributedSemaphoreHandle?> attempt) =>
        await attempt.ConfigureAwait(false) is { } acquired ? new SemaphoreHandleAdapter(acquired) : null;

    public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        Handle.CreateLinkedTokenSource(cancellationToken);
}
