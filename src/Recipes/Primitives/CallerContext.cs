using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>
/// Leaves the caller's synchronization context and task scheduler. A public member starts with <c>await CallerContext.Leave();</c> so that
/// no continuation in the library needs the caller's thread.
/// </summary>
internal static class CallerContext
{
    /// <summary>Continues on the thread pool, or synchronously if the caller has no context or custom scheduler.</summary>
    public static LeaveAwaitable Leave() => default;

    internal readonly struct LeaveAwaitable : ICriticalNotifyCompletion
    {
        public bool IsCompleted => SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;

        public LeaveAwaitable GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => ThreadPool.QueueUserWorkItem(static a => a(), continuation, preferLocal: false);

        public void UnsafeOnCompleted(Action continuation) => ThreadPool.UnsafeQueueUserWorkItem(static a => a(), continuation, preferLocal: false);
    }
}
