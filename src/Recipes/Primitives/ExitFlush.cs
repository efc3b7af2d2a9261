namespace Coordination.Recipes;

/// <summary>
/// Delays the end of the process while contenders are being deleted. <c>Dispose</c> only starts a release, and a lock whose delete is never
/// sent stays taken until the session expires.
/// </summary>
internal static class ExitFlush
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);

    private static int _pending;

    static ExitFlush()
    {
        AppDomain.CurrentDomain.ProcessExit += Wait;

        // An exception that leaves an async Main has disposed its handles, but the runtime then does not raise ProcessExit.
        AppDomain.CurrentDomain.UnhandledException += Wait;
    }

    public static void Begin() => Interlocked.Increment(ref _pending);

    public static void End() => Interlocked.Decrement(ref _pending);

    private static void Wait(object? sender, EventArgs e) => SpinWait.SpinUntil(static () => Volatile.Read(ref _pending) == 0, Limit);
}
