using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that run work while a lock is held.</summary>
public static class LockRunExtensions
{
    /// <summary>
    /// Acquires a lock, runs the work and releases the lock. It waits indefinitely, so in a request, use an overload with a timeout.
    /// </summary>
    /// <remarks>
    /// The work's exceptions reach the caller, so an exception's type does not show whether the work ran. To retry safely, set a flag when
    /// the work begins, and retry only while it is unset.
    /// </remarks>
    /// <param name="locks">The provider.</param>
    /// <param name="name">The name of the lock. See <see cref="IDistributedLockProvider.CreateLock"/>.</param>
    /// <param name="work">
    /// The work. Its token is canceled when the lock is lost or <paramref name="cancellationToken"/> is canceled. It does not run in the
    /// caller's synchronization context.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait and the work.</param>
    /// <returns>A task that completes when the work has ended and the lock is released.</returns>
    /// <exception cref="LockLostException">The lock was lost or its maximum hold time elapsed, even if the work completed.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded in time, or the work threw this exception.</exception>
    public static Task RunAsync(
        this IDistributedLockProvider locks, string name, Func<CancellationToken, Task> work, CancellationToken cancellationToken = default) =>
        locks.RunAsync(name, timeout: null, work, cancellationToken);

    /// <inheritdoc cref="RunAsync(IDistributedLockProvider, string, Func{CancellationToken, Task}, CancellationToken)"/>
    /// <typeparam name="T">The type of the work's result.</typeparam>
    /// <returns>The work's result.</returns>
    public static Task<T> RunAsync<T>(
        this IDistributedLockProvider locks, string name, Func<CancellationToken, Task<T>> work, CancellationToken cancellationToken = default) =>
        locks.RunAsync(name, timeout: null, work, cancellationToken);

    /// <summary>Acquires a lock within a timeout, runs the work and releases the lock.</summary>
    /// <remarks>
    /// The work's exceptions reach the caller, so an exception's type does not show whether the work ran. To retry safely, set a flag when
    /// the work begins, and retry only while it is unset.
    /// </remarks>
    /// <param name="locks">The provider.</param>
    /// <param name="name">The name of the lock. See <see cref="IDistributedLockProvider.CreateLock"/>.</param>
    /// <param name="timeout">The maximum time to wait for the lock, or <see langword="null"/> for no limit. It does not limit the work.</param>
    /// <param name="work">
    /// The work. Its token is canceled when the lock is lost or <paramref name="cancellationToken"/> is canceled. It does not run in the
    /// caller's synchronization context.
    /// </param>
    /// <param name="cancellationToken">A token to cancel the wait and the work.</param>
    /// <returns>A task that completes when the work has ended and the lock is released.</returns>
    /// <exception cref="LockLostException">The lock was lost or its maximum hold time elapsed, even if the work completed.</exception>
    /// <exception cref="LockTimeoutException">Another caller still held the lock after the timeout, or the work threw this exception.</exception>
    /// <exception cref="ConnectionUnavailableException">No server responded in time, or the work threw this exception.</exception>
    public static Task RunAsync(
        this IDistributedLockProvider locks,
        string name,
        TimeSpan? timeout,
        Func<CancellationToken, Task> work,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return locks.RunAsync(name, timeout, (_, token) => work(token), cancellationToken);
    }

    /// <inheritdoc cref="RunAsync(IDistributedLockProvider, string, TimeSpan?, Func{CancellationToken, Task}, CancellationToken)"/>
    /// <typeparam name="T">The type of the work's result.</typeparam>
    /// <returns>The work's result.</returns>
    public static Task<T> RunAsync<T>(
        this IDistributedLockProvider locks,
        string name,
        TimeSpan? timeout,
        Func<CancellationToken, Task<T>> work,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return locks.RunAsync(name, timeout, (_, token) => work(token), cancellationToken);
    }

    /// <summary>Acquires a lock, runs work that receives the lock's handle for fencing, and releases the lock.</summary>
    /// <inheritdoc cref="RunAsync(IDistributedLockProvider, string, Func{CancellationToken, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task RunAsync(
        this IDistributedLockProvider locks,
        string name,
        Func<IFenced, CancellationToken, Task> work,
        CancellationToken cancellationToken = default) => locks.RunAsync(name, timeout: null, work, cancellationToken);

    /// <summary>Acquires a lock, runs work that receives the lock's handle for fencing, and releases the lock.</summary>
    /// <inheritdoc cref="RunAsync{T}(IDistributedLockProvider, string, Func{CancellationToken, Task{T}}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<T> RunAsync<T>(
        this IDistributedLockProvider locks,
        string name,
        Func<IFenced, CancellationToken, Task<T>> work,
        CancellationToken cancellationToken = default) => locks.RunAsync(name, timeout: null, work, cancellationToken);

    /// <summary>Acquires a lock within a timeout, runs work that receives the lock's handle for fencing, and releases the lock.</summary>
    /// <inheritdoc cref="RunAsync(IDistributedLockProvider, string, TimeSpan?, Func{CancellationToken, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task RunAsync(
        this IDistributedLockProvider locks,
        string name,
        TimeSpan? timeout,
        Func<IFenced, CancellationToken, Task> work,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return locks.RunAsync(name, timeout, WorkAsync, cancellationToken);

        async Task<bool> WorkAsync(IFenced handle, CancellationToken token)
        {
            await work(handle, token);
            return true;
        }
    }

    /// <summary>Acquires a lock within a timeout, runs work that receives the lock's handle for fencing, and releases the lock.</summary>
    /// <inheritdoc cref="RunAsync{T}(IDistributedLockProvider, string, TimeSpan?, Func{CancellationToken, Task{T}}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<T> RunAsync<T>(
        this IDistributedLockProvider locks,
        string name,
        TimeSpan? timeout,
        Func<IFenced, CancellationToken, Task<T>> work,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(locks);
        ArgumentNullException.ThrowIfNull(work);
        if (IsTask(typeof(T)))
        {
            throw new ArgumentException(
                "The work's result is itself a task, so the lock would be released while that task is still running. "
                + "Await it inside the work, as in 'async ct => await SaveAsync(ct)'.",
                nameof(work));
        }

        return RunUnderAsync(locks.CreateLock(name), timeout, work, cancellationToken);
    }

    private static bool IsTask(Type type) => typeof(Task).IsAssignableFrom(type) || type == typeof(ValueTask)
        || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ValueTask<>));

    private static async Task<T> RunUnderAsync<T>(
        IDistributedLock mutex, TimeSpan? timeout, Func<IFenced, CancellationToken, Task<T>> work, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        IDistributedLockHandle handle = await mutex.AcquireAsync(timeout, cancellationToken)
            ?? throw new InvalidOperationException("The lock returned no handle. If it is a test double, make its AcquireAsync return one.");
        T result = default!;
        Exception? failure = null;
        ZnodePath? path;
        bool isLost;
        bool isOnlyOverdue;
        await using (handle)
        {
            // On a mocked handle, CreateLinkedTokenSource returns null, because mocking libraries override default interface methods.
            using CancellationTokenSource linked = handle.CreateLinkedTokenSource(cancellationToken)
                ?? CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, handle.HandleLostToken);
            using var scope = LockScope.Enter(nameof(RunAsync));
            scope.Add(HoldHandle.HoldOf(handle));
            try
            {
                linked.Token.ThrowIfCancellationRequested();
                result = await work(handle, linked.Token);
            }
            catch (Exception e)
            {
                failure = e;
            }

            // Check for a loss before the release, because a loss during the release no longer affects the work.
            isLost = handle.HandleLostToken.IsCancellationRequested || handle is HoldHandle { IsLost: true };
            isOnlyOverdue = handle is HoldHandle { IsLost: false, Hold.Loss.IsOverdue: true };
            path = handle.HolderPath;
        }

        if (isOnlyOverdue && handle is HoldHandle { WasFoundDeleted: false, Hold: var hold })
        {
            throw new LockLostException(
                $"The work under the lock {hold.Queue.Path} was canceled, because it exceeded its maximum hold time. "
                + "No other holder ran at the same time. Check what the work did before you repeat it.",
                path,
                failure);
        }

        if (isLost || handle is HoldHandle { WasFoundDeleted: true })
        {
            throw new LockLostException(
                $"Lost the lock{(path is { } znode ? $" {znode.Parent}" : "")} while its work was running, because the session ended, the "
                + "lock's znode was deleted, or the connection was lost under HoldPolicy.Standard. "
                + "Another holder may have run at the same time. Check what the work did before you repeat it.",
                path,
                failure);
        }

        // Throw with the caller's token, because callers compare it with the exception's CancellationToken.
        if (failure is OperationCanceledException && cancellationToken.IsCancellationRequested)
            throw new OperationCanceledException(OneLine(failure.Message), failure, cancellationToken);
        if (failure is not null)
            ExceptionDispatchInfo.Throw(failure);
        return result;
    }
}
