using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The base class of the public handles that wrap a <see cref="Hold"/>.</summary>
/// <param name="hold">The lock or lease.</param>
/// <param name="type">The public type to name in an <see cref="ObjectDisposedException"/>.</param>
/// <param name="maximumHoldTime">The time from now after which the work is canceled, if any.</param>
internal abstract class HoldHandle(Hold hold, Type type, TimeSpan? maximumHoldTime) : IAsyncDisposable, IDisposable
{
    private int _disposed;

    public Hold Hold { get; } = HoldTimeLimit.Start(hold, maximumHoldTime);

    public ZnodePath HolderPath => Checked.Contender.Path;

    public CancellationToken HandleLostToken => Checked.HandleLostToken;

    public TimeSpan SafeFor => Checked.SafeFor;

    /// <summary>
    /// Whether ownership has ended or the session deadline has passed. After a process pause, this can be true before
    /// <c>HandleLostToken</c> is canceled.
    /// </summary>
    public bool IsLost => Hold.SafeFor <= TimeSpan.Zero;

    /// <inheritdoc cref="Hold.WasFoundDeleted"/>
    public bool WasFoundDeleted => Hold.WasFoundDeleted;

    protected Hold Checked
    {
        get
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, type);
            return Hold;
        }
    }

    public ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default) => Hold.ConfirmAsync(cancellationToken);

    public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        Checked.CreateLinkedTokenSource(cancellationToken);

    /// <summary>Returns null for a handle of an application's own provider.</summary>
    public static Hold? HoldOf(IDistributedLockHandle handle) => (handle as HoldHandle)?.Hold;

    public void Dispose()
    {
        Volatile.Write(ref _disposed, 1);
        _ = Hold.DisposeAsync().AsTask();
    }

    public ValueTask DisposeAsync()
    {
        Volatile.Write(ref _disposed, 1);
        return LeaveContext.Now().IsCompleted ? Hold.DisposeAsync() : new(ReleaseInBackgroundAsync());
    }

    private async Task ReleaseInBackgroundAsync()
    {
        await LeaveContext.Now();
        await Hold.DisposeAsync();
    }
}

/// <summary>The public handle of a lease. Concurrent leases have no order, so it has no fencing token.</summary>
internal sealed class SemaphoreHandle(Hold hold, TimeSpan? maximumHoldTime)
    : HoldHandle(hold, typeof(IDistributedSemaphoreHandle), maximumHoldTime), IDistributedSemaphoreHandle
{
    public string LeaseId => HolderPath.Name;
}
