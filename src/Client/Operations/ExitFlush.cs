namespace Coordination.Client;

/// <summary>
/// Delays the end of the process while locks are being released or clients are closing. <c>Dispose</c> only starts these, and if its
/// request never reaches a server, the ephemeral znodes stay until the session expires.
/// </summary>
internal static class ExitFlush
{
    private const string StartKey = "Coordination.ExitFlush.Start";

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

    private static void Wait(object? sender, EventArgs e)
    {
        // The client and the recipes each compile this class. Their handlers run in turn, and share the start so that one limit covers both.
        long start = AppContext.GetData(StartKey) as long? ?? TimeProvider.System.GetTimestamp();
        AppContext.SetData(StartKey, start);
        SpinWait.SpinUntil(() => Volatile.Read(ref _pending) == 0 || TimeProvider.System.GetElapsedTime(start) >= Limit);
    }
}
