using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Keeps a TTL znode from expiring by periodically writing a child, which does not trigger data watches on the znode. As in Curator's
/// PersistentTtlNode, the child is <c>&lt;path&gt;/touch</c> and has the same TTL.
/// </summary>
internal sealed class NodeTouch(RecipeContext context, ZnodePath path, TimeSpan timeToLive)
{
    /// <summary>Caps the delay, because timers support at most 49 days.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromDays(1);

    private readonly ZnodePath _touch = path / "touch";
    private readonly CreateOptions _create = new() { TimeToLive = timeToLive };

    /// <summary>Touches the znode periodically until the token is canceled or the client is closed. Never throws.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        try
        {
            TimeSpan pause = timeToLive / 2;
            while (true)
            {
                await Task.Delay(pause < LongestPause ? pause : LongestPause, context.Time, cancellationToken);
                pause = await TryTouchAsync(cancellationToken) ? timeToLive / 2 : timeToLive / 8;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The handle has stopped maintaining the znode.
        }
    }

    /// <returns>False if the touch failed and must be retried before the znode expires.</returns>
    private async Task<bool> TryTouchAsync(CancellationToken cancellationToken)
    {
        try
        {
            await context.Client.SetAsync(_touch, default, expectedVersion: null, cancellationToken);
            return true;
        }
        catch (ZnodeNotFoundException)
        {
            return await TryCreateAsync(cancellationToken);
        }
        catch (CoordinationException e)
        {
            context.Logger.RegistrationFailed(_touch, timeToLive / 8, e);
            return false;
        }
    }

    private async Task<bool> TryCreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            await context.Client.CreateAsync(_touch, default, _create, cancellationToken);
            return true;
        }
        catch (CoordinationException e)
        {
            // Another client created the child first, or the parent is missing. Neither needs handling here.
            if (e is not (ZnodeExistsException or ZnodeNotFoundException))
                context.Logger.RegistrationFailed(_touch, timeToLive / 8, e);
            return e is ZnodeExistsException;
        }
    }
}
