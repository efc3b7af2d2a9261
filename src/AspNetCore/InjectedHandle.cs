using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.AspNetCore;

/// <summary>
/// Forwards to the request's lock handle. A proxy is needed because handlers and controllers receive their services before the lock is
/// acquired.
/// </summary>
internal sealed class InjectedHandle(RequestLocks locks) : IDistributedLockHandle
{
    /// <summary>The name of the lock, or null for the one that was declared last.</summary>
    internal string? Name { get; init; }

    public ZnodePath? HolderPath => Held.HolderPath;

    public CancellationToken HandleLostToken => Held.HandleLostToken;

    public CancellationToken ReleaseRequestedToken => Held.ReleaseRequestedToken;

    public long FencingToken => Held.FencingToken;

    public TimeSpan SafeFor => Held.SafeFor;

    private IDistributedLockHandle Held => (Name is null ? locks.Handle : locks.Find(Name)) ?? throw new InvalidOperationException(
        "The current request holds no lock. Add RequireLock to the endpoint, and use the handle only while its handler or result runs.");

    public ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => Held.ConfirmAsync(cancellationToken);

    public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        Held.CreateLinkedTokenSource(cancellationToken);

    public void Dispose()
    {
        // The endpoint owns the lock and releases it.
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
