using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Waits until a znode is deleted, even if its path is reused immediately.</summary>
internal static class ZnodeDeletion
{
    /// <summary>Waits until an existing znode is deleted. Throttled reads are retried, so server overload does not end the wait.</summary>
    public static async Task WaitUntilLostAsync(this RecipeContext context, ZnodePath path, CancellationToken cancellationToken)
    {
        // Every lock that is held for a while waits here, and few of those waits ever fail.
        BackgroundLoop? loop = null;
        try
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
                catch (Exception e) when (RetryRules.IsUnexpected(e))
                {
                    loop ??= context.Loop($"Watching {path}");
                    await loop.PauseAsync(e, cancellationToken);
                }
            }
        }
        finally
        {
            loop?.Dispose();
        }
    }

    /// <summary>Waits until the znode whose stat matches the predicate is deleted, even if another znode already has its path.</summary>
    public static async Task WaitForDeletionAsync(
        this RecipeContext context, ZnodePath path, Func<ZnodeStat, bool> isTarget, CancellationToken cancellationToken)
    {
        // Connect first. Otherwise, ExistsAsync below could be sent before the first read of WaitUntilLostAsync.
        await context.Client.ConnectAsync(cancellationToken);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task deleted = context.WaitUntilLostAsync(path, stop.Token);
        try
        {
            // WaitUntilLostAsync read the path before this request. If the target still exists now, that task is watching the right znode.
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
