using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Limits how long disposal waits for the server to delete a znode. It normally waits until the session is lost. During host shutdown, all
/// recipes of the client share a limit of two seconds, because process managers kill a host that stops slowly.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer.")]
internal sealed class CleanupWait(ICoordinationClient client, TimeProvider time)
{
    private static readonly TimeSpan AtShutdown = TimeSpan.FromSeconds(2);

    // Not a task, which would search a list of all pending waits whenever one of them ends.
    private readonly CancellationTokenSource _stopping = new();
    private volatile Task _overdue = Task.CompletedTask;

    /// <summary>Applies the two-second shutdown limit to all current and future waits.</summary>
    public void BeginShutdown() => _ = _stopping.CancelAsync();

    /// <summary>Waits for a cleanup, at most until the current session is lost. Never fails.</summary>
    public Task WaitAsync(Task cleanup) => WaitAsync(cleanup, client.Session.Lost);

    /// <summary>Waits for a cleanup and never fails. If the wait ends first, the cleanup continues in the background.</summary>
    public async Task WaitAsync(Task cleanup, CancellationToken giveUp)
    {
        Task wait = cleanup.WaitAsync(giveUp);
        await UntilShutdown(wait);
        await FinishAsync(cleanup, wait);
    }

    /// <summary>
    /// The first half of <see cref="WaitAsync(Task, CancellationToken)"/>, for a lock's release, which one more suspended method would slow.
    /// </summary>
    public ConfiguredTaskAwaitable UntilShutdown(Task wait) => wait.WaitAsync(_stopping.Token).ConfigureAwait(RetryRules.NoThrow);

    /// <summary>The second half, which applies the shutdown limit if the wait has not ended.</summary>
    public async Task FinishAsync(Task cleanup, Task wait)
    {
        wait = ObserveAsync(wait);

        // During shutdown, skip the wait if an earlier cleanup timed out and is still pending. Responses arrive in order, so this cleanup
        // cannot complete first.
        if (wait.IsCompleted || !_overdue.IsCompleted)
            return;

        await wait.WaitAsync(AtShutdown, time, CancellationToken.None).ConfigureAwait(RetryRules.NoThrow);
        if (!wait.IsCompleted)
            _overdue = cleanup;
    }

    private static async Task ObserveAsync(Task wait) => await wait.ConfigureAwait(RetryRules.NoThrow);
}
