using Coordination.Client;
using Coordination.Protocol;
using Polly;

namespace Coordination.Recipes;

internal static class RetryRules
{
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>The delay before a retry while the servers reject writes.</summary>
    public static readonly TimeSpan WriteRejectionDelay = TimeSpan.FromSeconds(1);

    /// <summary>Awaits a task without throwing, for callers that ignore its outcome or handle it elsewhere.</summary>
    public const ConfigureAwaitOptions NoThrow = ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing;

    /// <summary>Whether a call had no effect because it got no connection, or because the application's Polly pipeline rejected it.</summary>
    public static bool IsUnavailable(Exception failure) => failure is ConnectionUnavailableException or ExecutionRejectedException;

    /// <summary>Whether a failure is transient, so that a wait can continue and an idempotent step can be retried.</summary>
    public static bool IsTransient(Exception failure) =>
        IsUnavailable(failure) || failure is OutcomeUnknownException or SessionLostException
            or CoordinationException { Code: ErrorCode.SessionMoved or ErrorCode.OperationTimeout or ErrorCode.ThrottledOp };

    /// <summary>Whether a failure comes from the application's code, such as a Polly strategy or a decorator of the client.</summary>
    public static bool IsUnexpected(Exception failure) =>
        failure is not (CoordinationException or OperationCanceledException or ObjectDisposedException);

    /// <summary>
    /// Whether the servers rejected a write because of a full disk or a lost quorum. The write had no effect. This can last a long time, so
    /// a rejected cleanup is retried in the background instead of blocking its caller.
    /// </summary>
    public static bool IsWriteRejection(Exception failure) => failure is CoordinationException { Code: ErrorCode.NotReadOnly };
}
