using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Waits until a znode is deleted, even if its path is reused immediately.</summary>
internal static class ZnodeDeletion
{
    /// <summary>
    /// Waits until a znode that is known to exist is deleted. Throttled reads are retried, so overload does not end the wait.
    /// </summary>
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
                await Task.Delay(RetryRules.RetryDelay, context.Time, cancellationToken);
            }
        }
    }

    /// <summary>Waits until the znode whose stat matches the predicate is deleted, even if another znode already has its path.</summary>
    public static async Task WaitForDeletionAsync(
        this RecipeContext context, ZnodePath path, Func<ZnodeStat, bool> isTarget, CancellationToken cancellationToken)
    {
        // Connect first. Otherwise the check below could be sent before the wait's first read.
        await context.Client.ConnectAsync(cancellationToken);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task deleted = context.WaitUntilLostAsync(path, stop.Token);
        try
        {
            // This check follows the wait's first read, and the wait detects any deletion after that read.
            if (await context.Client.ExistsAsync(path, cancellationToken) is { } stat && isTarget(stat))
                await deleted;
        }
        finally
        {
            await stop.CancelAsync();
            await deleted.ConfigureAwait(RetryRules.NoThrow);
        }
    }
}
