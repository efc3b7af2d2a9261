using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Waits for a znode to go whose name may be back at once.</summary>
internal static class Departure
{
    /// <summary>Waits until a znode is gone that is known to be there: a server that has too much to do does not end the watch over it.</summary>
    /// <param name="context">The client and the clock.</param>
    /// <param name="path">The znode.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task.</returns>
    public static async Task WaitUntilLostAsync(this RecipeContext context, ZnodePath path, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await context.Client.WaitUntilDeletedAsync(path, cancellationToken);
                return;
            }
            catch (CoordinationException e) when (e.Code == ErrorCode.ThrottledOp)
            {
                await Task.Delay(Patience.RetryDelay, context.Time, cancellationToken);
            }
        }
    }

    /// <summary>Waits until a very znode is gone, also if another one has its name by now.</summary>
    /// <param name="context">The client and the clock.</param>
    /// <param name="path">The name.</param>
    /// <param name="isMeant">Whether the znode found under it is the one waited for.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task.</returns>
    public static async Task WaitUntilGoneAsync(
        this RecipeContext context, ZnodePath path, Func<ZnodeStat, bool> isMeant, CancellationToken cancellationToken)
    {
        // Otherwise the second look may come before the first one of the wait.
        await context.Client.ConnectAsync(cancellationToken);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task deleted = context.WaitUntilLostAsync(path, over.Token);
        try
        {
            // Asked behind the first look of the wait, which notices by itself whatever comes after that.
            if (await context.Client.ExistsAsync(path, cancellationToken) is { } stat && isMeant(stat))
                await deleted;
        }
        finally
        {
            await over.CancelAsync();
            await deleted.ConfigureAwait(Patience.Unthrowing);
        }
    }
}
