using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One wait of a contender for another client's contender to leave. It ends with the contender's session.</summary>
/// <param name="path">The parent of the contenders.</param>
/// <param name="look">The contender's position.</param>
/// <param name="reader">Tracks which children are nested locks.</param>
/// <param name="check">The check, possibly still in flight, that the blockers are contenders and exist.</param>
internal sealed class BlockerWait(
    ICoordinationClient client, ZnodePath path, Contender contender, int places, QueueLook look, ContenderReader reader, Task<bool> check)
{
    /// <summary>The queue directly after the blocker left, if the server sent it with the event.</summary>
    public ZnodeChildren? Queue { get; private set; }

    /// <summary>With one place, waits for the nearest blocker. With several, waits for any to leave; only one contender at a time does so.</summary>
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

            // The blocker is nearly always a contender, so its watch is set in the round trip of the check.
            Task<ZnodeChildren?> deleted = client.WaitUntilDeletedWithSiblingsAsync(path / look.Place.Nearest!, either.Token).AsTask();
            await ((Task)check).ConfigureAwait(Patience.Unthrowing);
            if (check.IsCompletedSuccessfully && (await check || !reader.FoundNested))
            {
                Queue = await deleted;
                return;
            }

            await either.CancelAsync();
            await ((Task)deleted).ConfigureAwait(Patience.Unthrowing);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && session.Lost.IsCancellationRequested)
        {
            // The caller's next check finds the session lost.
        }
    }

    private async Task WaitForAnyAsync(CancellationToken cancellationToken)
    {
        if (!await check)
            return;

        await foreach (ChildrenView view in client.WatchChildrenAsync(path, cancellationToken))
        {
            if (view.Freshness != Freshness.Suspended && view.Current?.Stat.Pzxid != look.ChangedBy)
                return;
        }
    }
}
