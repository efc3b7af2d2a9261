using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Deletes the znode of a disposed <c>PersistentNode</c>, unless another owner has replaced the znode.</summary>
internal sealed class NodeRemoval(RecipeContext context, ZnodePath path, NodeClaim claim, bool ephemeral)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly DeleteOptions Guaranteed = new() { Guaranteed = true };

    private readonly TaskCompletionSource _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes if the servers reject writes, so that callers can stop waiting for the delete.</summary>
    public Task Refused => _refused.Task;

    public async Task RunAsync()
    {
        if (!await IsStillOwnedAsync())
            return;

        try
        {
            await context.Client.DeleteAsync(path, expectedVersion: null, Guaranteed, CancellationToken.None);
        }
        catch (Exception e) when (RetryRules.IsWriteRejection(e))
        {
            context.Logger.ReleaseUnconfirmed(path, e);
            _refused.TrySetResult();

            // The client retries a guaranteed delete in the background. Wait until it succeeds, because a late retry could delete a znode
            // that another PersistentNode has since created at this path.
            await context.Client.WaitUntilDeletedAsync(path, CancellationToken.None);
        }
    }

    /// <summary>Checks that the znode has not been replaced. Retries until a server responds or the client is closed.</summary>
    private async Task<bool> IsStillOwnedAsync()
    {
        using BackgroundLoop loop = context.Loop($"Deleting {path}");
        while (true)
        {
            try
            {
                // Sync first, so that even a lagging server shows the result of an interrupted create.
                await context.Client.SyncAsync(path, CancellationToken.None);
                if (ephemeral)
                    return await context.Client.ExistsAsync(path, CancellationToken.None) is { } stat && claim.IsOwned(stat);
                return await context.Client.TryGetAsync(path, CancellationToken.None) is { } znode && claim.Covers(znode);
            }
            catch (Exception e) when (RetryRules.IsTransient(e) || RetryRules.IsWriteRejection(e))
            {
                if (RetryRules.IsWriteRejection(e))
                    _refused.TrySetResult();
                await Task.Delay(RetryDelay, context.Time);
            }
            catch (Exception e) when (RetryRules.IsUnexpected(e))
            {
                await loop.PauseAsync(e, CancellationToken.None);
            }
        }
    }
}
