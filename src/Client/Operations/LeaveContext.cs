using System.Runtime.CompilerServices;

namespace Coordination.Client;

/// <summary>
/// Leaves the caller's synchronization context and scheduler, so that a caller that blocks its context cannot block the client. Every
/// public asynchronous member awaits this first, so later awaits need no <c>ConfigureAwait</c>.
/// </summary>
internal readonly struct LeaveContext : ICriticalNotifyCompletion
{
    /// <summary>Whether the caller has no context or scheduler to leave, so that it can continue synchronously.</summary>
    public bool IsCompleted => SynchronizationContext.Current switch
    {
        null => TaskScheduler.Current == TaskScheduler.Default,
        CallingThread => true,
        _ => false,
    };

    public static LeaveContext Now() => default;

    public LeaveContext GetAwaiter() => this;

    public void GetResult()
    {
    }

    /// <inheritdoc/>
    public void OnCompleted(Action continuation) => ThreadPool.QueueUserWorkItem(static action => action(), continuation, preferLocal: false);

    /// <inheritdoc/>
    public void UnsafeOnCompleted(Action continuation) =>
        ThreadPool.UnsafeQueueUserWorkItem(static action => action(), continuation, preferLocal: false);
}
