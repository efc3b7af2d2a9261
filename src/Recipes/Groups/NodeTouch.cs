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
        using var loop = new BackgroundLoop(
            context.Client, context.Time, $"Renewing {path}", error => context.Logger.RegistrationFailed(_touch, timeToLive / 8, error));
        try
        {
            TimeSpan pause = timeToLive / 2;
            while (true)
            {
                await Task.Delay(pause < LongestPause ? pause : LongestPause, context.Time, cancellationToken);
                pause = await TryTouchAsync(loop, cancellationToken) ? timeToLive / 2 : timeToLive / 8;
            }
        }
        catch (Exception e) when (e is OperationCanceledException || BackgroundLoop.IsClientClosed(e))
        {
            // The handle has stopped maintaining the znode.
        }
    }

    /// <returns>False if the touch failed and must be retried before the znode expires.</returns>
    private async Task<bool> TryTouchAsync(BackgroundLoop loop, CancellationToken cancellationToken)
    {
        try
        {
            bool isTouched = await TrySetAsync(cancellationToken) || await TryCreateAsync(cancellationToken);
            loop.Succeeded();
            return isTouched;
        }
        catch (Exception e) when (!BackgroundLoop.IsClientClosed(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            loop.Failed(e);
            return false;
        }
    }

    private async Task<bool> TrySetAsync(CancellationToken cancellationToken)
    {
        try
        {
            await context.Client.SetAsync(_touch, default, expectedVersion: null, cancellationToken);
            return true;
        }
        catch (ZnodeNotFoundException)
        {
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
        catch (CoordinationException e) when (e is ZnodeExistsException or ZnodeNotFoundException)
        {
            // Another client created the child first, or the parent is missing. Neither needs handling here.
            return e is ZnodeExistsException;
        }
    }
}
