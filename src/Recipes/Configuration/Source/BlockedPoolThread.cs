using System.Reactive.Disposables;

namespace Coordination.Recipes;

/// <summary>
/// Gives the thread pool another thread while a load blocks one. The load itself needs the pool, which adds only a few threads per
/// second on its own: too few when parallel tests build dozens of hosts.
/// </summary>
internal static class BlockedPoolThread
{
    private static readonly Lock Gate = new();

    private static int Blocked { get; set; }

    /// <summary>The application's own minimum number of worker threads.</summary>
    private static int Original { get; set; }

    /// <summary>The minimum that this class set last.</summary>
    private static int Raised { get; set; }

    /// <summary>Raises the pool's minimum until the result is disposed, if this is a pool thread.</summary>
    public static IDisposable Replace()
    {
        if (!Thread.CurrentThread.IsThreadPoolThread)
            return Disposable.Empty;

        Count(1);
        return Disposable.Create(static () => Count(-1));
    }

    private static void Count(int step)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out int current, out int completionPorts);
            if (current != Raised)
                Original = current;
            Blocked += step;
            Raised = ThreadPool.SetMinThreads(Original + Blocked, completionPorts) ? Original + Blocked : current;
        }
    }
}
