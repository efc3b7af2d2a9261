using System.Diagnostics.CodeAnalysis;

namespace Coordination.DistributedLockAdapter;

/// <summary>
/// Blocks on tasks to implement the synchronous members. This cannot deadlock: the recipes leave the caller's synchronization context and
/// task scheduler, and no await in this assembly captures them.
/// </summary>
[SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "The interfaces have synchronous members.")]
internal static class Blocking
{
    public static T Wait<T>(ValueTask<T> work) => work.AsTask().GetAwaiter().GetResult();

    public static void Wait(ValueTask work) => work.AsTask().GetAwaiter().GetResult();
}
