using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Reports the deletion of an existing znode. Observing the znode's state is not enough: if the znode is created and deleted between two
/// reads, both reads show it as absent.
/// </summary>
/// <param name="onDeleted">
/// Called when the znode is deleted. Also called when the session is lost, because the next session may already have re-created the znode.
/// </param>
internal sealed class DeletionGuard(RecipeContext context, ZnodePath path, Action onDeleted)
{
    private bool _isWatching;

    /// <summary>Starts watching, unless a watch is already active. Never throws, so the task does not need to be awaited.</summary>
    public async Task WatchAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isWatching, true))
            return;

        bool isDeleted = true;
        try
        {
            await context.WaitUntilLostAsync(path, cancellationToken);
        }
        catch (Exception e) when (e is OperationCanceledException or CoordinationException or ObjectDisposedException)
        {
            // A lost session counts as a deletion. Any other error means that the handle was disposed or the ACL denies reading.
            isDeleted = e is SessionLostException;
        }

        Volatile.Write(ref _isWatching, false);
        if (isDeleted)
            onDeleted();
    }
}
