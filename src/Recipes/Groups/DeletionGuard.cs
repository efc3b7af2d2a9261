using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Tells when a znode that is there goes. A stream of views cannot: a znode that comes and goes before it has looked leaves no trace there,
/// for it was absent before and is absent now.
/// </summary>
/// <param name="context">The client and the clock.</param>
/// <param name="path">The znode.</param>
/// <param name="onGone">Called when it is gone, and when the session is lost, whose successor may have its znode already.</param>
internal sealed class DeletionGuard(RecipeContext context, ZnodePath path, Action onGone)
{
    private bool _isWatching;

    /// <summary>Watches, unless that is being done. Never throws.</summary>
    /// <param name="cancellationToken">Ends it.</param>
    /// <returns>A task that does not need to be awaited.</returns>
    public async Task WatchAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isWatching, true))
            return;

        bool isGone = true;
        try
        {
            await context.WaitUntilLostAsync(path, cancellationToken);
        }
        catch (Exception e) when (e is OperationCanceledException or CoordinationException or ObjectDisposedException)
        {
            // Any error other than a lost session means that the handle was disposed or the ACL denies reading.
            isGone = e is SessionLostException;
        }

        Volatile.Write(ref _isWatching, false);
        if (isGone)
            onGone();
    }
}
