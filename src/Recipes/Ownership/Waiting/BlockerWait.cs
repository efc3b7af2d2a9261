using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A contender's wait for another client's contender to leave the queue. The wait also ends if the session is lost.</summary>
/// <param name="path">The parent of the contenders.</param>
/// <param name="queueView">The contender's position.</param>
/// <param name="reader">Tracks which children are nested locks.</param>
/// <param name="check">The task that verifies that the blockers still exist and are not nested locks.</param>
internal sealed class BlockerWait(
    ICoordinationClient client, ZnodePath path, Contender contender, int places, QueueView queueView, ContenderReader reader, Task<bool> check)
{
    /// <summary>The queue's children just after the blocker left, if the server included them in the watch event.</summary>
    public ZnodeChildren? Queue { get; private set; }

    /// <summary>
    /// Waits until the nearest blocking znode is deleted. For a semaphore, any change to the leases ends the wait. That wakes only one
    /// waiter, because the others are queued at the semaphore's entry lock.
    /// </summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // The preceding reads may have been retried in a newer session, which does not own the contender.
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

            // Set the watch before the check has shown that the blocker is a real contender. It usually is, and this saves a round trip.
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
