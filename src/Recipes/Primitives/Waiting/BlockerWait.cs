using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One wait of a contender for another client's contender to leave. It ends with the contender's session.</summary>
/// <param name="path">The parent of the contenders.</param>
/// <param name="queueView">The contender's position.</param>
/// <param name="reader">Tracks which children are nested locks.</param>
/// <param name="check">The check, possibly still in flight, that the blockers are contenders and exist.</param>
internal sealed class BlockerWait(
    ICoordinationClient client, ZnodePath path, Contender contender, int places, QueueView queueView, ContenderReader reader, Task<bool> check)
{
    /// <summary>The queue directly after the blocker left, if the server sent it with the event.</summary>
    public ZnodeChildren? Queue { get; private set; }

    /// <summary>
    /// Waits for the nearest blocker of a lock, or for any lease of a semaphore. Only one contender at a time waits for a lease.
    /// </summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // The reads before this wait may have been retried in a newer session.
        SessionInfo session = client.Session;
        if (session.Id != contender.Owner)
            return;

        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, session.Lost);
        try
        {
            if (places > 1)
            {
                await WaitForAnyAsync(either.Token);
                return;
            }

            // Set the watch without waiting for the check. This saves a round trip, and the blocker is rarely a nested lock.
            Task<ZnodeChildren?> deleted = client.WaitUntilDeletedWithSiblingsAsync(path / queueView.Place.Nearest!, either.Token).AsTask();
            await ((Task)check).ConfigureAwait(RetryRules.NoThrow);
            if (check.IsCompletedSuccessfully && (await check || !reader.FoundNested))
            {
                Queue = await deleted;
                return;
            }

            await either.CancelAsync();
            await ((Task)deleted).ConfigureAwait(RetryRules.NoThrow);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && session.Lost.IsCancellationRequested)
        {
            // The session is lost. The caller detects that in its next check.
        }
    }

    private async Task WaitForAnyAsync(CancellationToken cancellationToken)
    {
        if (!await check)
            return;

        await foreach (ChildrenView view in client.WatchChildrenAsync(path, cancellationToken))
        {
            if (view.Freshness != Freshness.Suspended && view.Current?.Stat.Pzxid != queueView.ChangedBy)
                return;
        }
    }
}
