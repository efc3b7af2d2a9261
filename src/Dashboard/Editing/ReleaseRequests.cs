using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>Asks one specific holder to release its lock, with the same signal as Curator's <c>Revoker</c>.</summary>
/// <remarks>
/// <see cref="IDistributedLock.RequestReleaseAsync"/> is not used, because it asks the current holder, which may no longer be the one that
/// the viewer chose.
/// </remarks>
/// <param name="isElection">Identifies elections, whose znodes contain participant IDs that must not be overwritten.</param>
/// <param name="invalidate">Discards cached views, so that the viewer sees the outcome of a write.</param>
internal sealed class ReleaseRequests(ZnodeReader reader, Func<LockDescription, bool> isElection, ILogger logger, Action invalidate)
{
    private const string Signal = "__REVOKE__";

    /// <summary>
    /// Whether a lock holder supports release requests. Semaphore holders and kazoo clients do not. Only this library reports an
    /// application name, so a holder that has one supports the requests even if its znode is named in kazoo's style.
    /// </summary>
    public static bool CanRequestRelease(LockDescription queue, LockContender contender) =>
        contender is { IsHolder: true, FencingToken: not 0 } && (queue.Kind is RecipeKind.Mutex or RecipeKind.ReaderWriterLock)
        && (queue.Naming != ContenderNaming.Kazoo || contender.Application is not null);

    /// <summary>Whether the contender's znode contains a release request. This library's holders clear it once they have seen it.</summary>
    public static bool IsReleaseRequested(LockContender contender) => contender.Identity.StartsWith(Signal, StringComparison.Ordinal);

    public static string IdentityOf(LockContender contender) => IsReleaseRequested(contender) ? contender.Identity[Signal.Length..].TrimStart() : contender.Identity;

    /// <summary>Sends the request to the holder with the znode <c>change.Path</c> and the fencing token <c>change.Created</c>.</summary>
    public async Task<JsonObject> SendAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        Znode? znode = change.Path.IsRoot ? null : await reader.Client.TryGetAsync(change.Path, cancellationToken);
        if (znode is null || znode.Stat.Czxid.ToString(CultureInfo.InvariantCulture) != change.Created)
            throw new RequestRejectedException(StatusCodes.Status409Conflict, "This holder no longer has the lock. Nothing was sent.");

        LockContender holder = await FindHolderAsync(znode, cancellationToken)
            ?? throw new RequestRejectedException(StatusCodes.Status409Conflict, "This znode is not a lock holder that can receive the request. Nothing was sent.");

        // Curator requires the znode's data to be exactly the signal. This library also accepts the signal followed by the identity.
        bool mayBeCurator = holder.Application is null && znode.Path.Name.StartsWith("_c_", StringComparison.Ordinal);
        byte[] data = mayBeCurator ? Encoding.UTF8.GetBytes(Signal) : [.. Encoding.UTF8.GetBytes(IsReleaseRequested(holder) ? "" : Signal + " "), .. znode.Data.Span];
        try
        {
            await reader.Client.SetAsync(znode.Path, data, znode.Stat.Version, cancellationToken);
            logger.ZnodeChanged(change.User, "requested the release of", znode.Path.Value);
            return [];
        }
        finally
        {
            invalidate();
        }
    }

    /// <summary>Finds the holder without reading the other contenders' data, because their names alone determine the queue order.</summary>
    private async Task<LockContender?> FindHolderAsync(Znode znode, CancellationToken cancellationToken)
    {
        Znode? parent = await reader.StatAsync(znode.Path.Parent, cancellationToken);
        IReadOnlyList<string> names = await reader.ListAsync(znode.Path.Parent, parent?.Stat.NumChildren ?? 0, cancellationToken) ?? [];
        IEnumerable<Znode> queued = TreeWalk.Children(znode.Path.Parent, names)
            .Select(path => path == znode.Path ? znode : new(path, ReadOnlyMemory<byte>.Empty, Stat: default));
        return (
            from queue in RecipeInspector.Recognize(queued).Locks
            where !isElection(queue)
            from holder in queue.Holders
            where holder.Path == znode.Path && CanRequestRelease(queue, holder)
            select holder).FirstOrDefault();
    }
}
