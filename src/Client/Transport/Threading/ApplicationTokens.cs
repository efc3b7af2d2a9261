using System.Runtime.CompilerServices;

namespace Coordination.Client;

/// <summary>
/// Cancels the tokens that application code can see. An exception from a callback is reported, because it would otherwise end the process
/// on a timer's thread, interrupt a shutdown or go unnoticed.
/// </summary>
internal static class ApplicationTokens
{
    private static readonly bool CanDeferCallbacks = ProbeRuntime();

    /// <summary>Cancels a source and runs its callbacks on this thread.</summary>
    public static void Cancel(CancellationTokenSource source, Action<Exception> report) => Run(source.Cancel, report);

    /// <summary>Cancels a source before it returns, and leaves its callbacks to <see cref="CallbackThreads"/>.</summary>
    /// <remarks>
    /// This is <see cref="CancellationTokenSource.CancelAsync"/> without the thread pool. No public member separates the two steps, so it
    /// calls the private ones. See docs/decisions/0004-dedicated-client-io-thread.md.
    /// </remarks>
    public static void CancelWithoutWaiting(CancellationTokenSource source, Action<Exception> report)
    {
        if (!CanDeferCallbacks)
            _ = CancelOnPoolAsync(source, report);
        else if (TransitionToCancellationRequested(source))
            CallbackThreads.Post(() => Run(() => ExecuteCallbackHandlers(source, throwOnFirstException: false), report));
    }

    private static async Task CancelOnPoolAsync(CancellationTokenSource source, Action<Exception> report)
    {
        try
        {
            await source.CancelAsync();
        }
        catch (AggregateException e)
        {
            Report(e, report);
        }
    }

    private static void Run(Action callbacks, Action<Exception> report)
    {
        try
        {
            callbacks();
        }
        catch (AggregateException e)
        {
            Report(e, report);
        }
    }

    private static void Report(AggregateException failures, Action<Exception> report)
    {
        try
        {
            // Each linked source adds a level.
            report(failures.Flatten() is { InnerExceptions: [var only] } ? only : failures);
        }
        catch (Exception)
        {
            // The logger itself failed, so the error cannot be reported.
        }
    }

    /// <summary>Checks that this version of .NET has the two private methods, and that each does its half of a cancellation.</summary>
    private static bool ProbeRuntime()
    {
        using var source = new CancellationTokenSource();
        bool hasRun = false;
        source.Token.UnsafeRegister(_ => hasRun = true, state: null);
        try
        {
            if (!TransitionToCancellationRequested(source) || !source.IsCancellationRequested || hasRun)
                return false;
            ExecuteCallbackHandlers(source, throwOnFirstException: false);
            return hasRun;
        }
        catch (MissingMemberException)
        {
            return false;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern bool TransitionToCancellationRequested(CancellationTokenSource source);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void ExecuteCallbackHandlers(CancellationTokenSource source, bool throwOnFirstException);
}
