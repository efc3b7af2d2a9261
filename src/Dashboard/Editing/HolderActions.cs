using System.Globalization;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Coordination.Dashboard;

/// <summary>Breaks one specific holder's lock, or asks the holder to release it with the same signal as Curator's <c>Revoker</c>.</summary>
/// <remarks>
/// <see cref="IDistributedLock.RequestReleaseAsync"/> is not used, because it asks the current holder, which may no longer be the one that
/// the viewer chose.
/// </remarks>
/// <param name="isElection">Identifies elections, whose znodes contain participant IDs that must not be overwritten.</param>
/// <param name="invalidate">Discards cached views, so that the viewer sees the outcome of a write.</param>
internal sealed class HolderActions(ZnodeReader reader, Func<LockDescription, bool> isElection, ILogger logger, Action invalidate)
{
    private const string Gone = "This holder no longer has the lock. Nothing was changed.";

    /// <summary>Whether a lock holder supports release requests. Semaphore holders and kazoo clients do not.</summary>
    public static bool CanRequestRelease(LockDescription queue, LockContender contender) =>
        contender is { IsHolder: true, FencingToken: not 0 } && (queue.Kind is RecipeKind.Mutex or RecipeKind.ReaderWriterLock)
        && (queue.Naming != ContenderNaming.Kazoo || ReleaseRequest.IsOfThisLibrary(contender));

    /// <summary>Whether the holder can be identified. Its fencing token is 0 if its znode may not be read.</summary>
    public static bool CanBreak(LockContender contender) => contender is { IsHolder: true, FencingToken: not 0 };

    /// <summary>Sends the request to the holder with the znode <c>change.Path</c> and the fencing token <c>change.Created</c>.</summary>
    public async Task<JsonObject> RequestReleaseAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        Znode znode = await ReadAsync(change, cancellationToken);
        LockContender holder = await FindHolderAsync(znode, CanRequestRelease, cancellationToken)
            ?? throw Conflict("This znode is not a lock holder that can receive the request. Nothing was sent.");

        // Curator requires the znode's data to be exactly the signal. This library also accepts the signal followed by the identity.
        bool keepsData = ReleaseRequest.IsOfThisLibrary(holder) || !ContenderName.IsProtected(znode.Path.Name);
        ReadOnlyMemory<byte> data = keepsData ? ReleaseSignal.Before(znode.Data) : ReleaseSignal.Bytes;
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

    /// <summary>Deletes the holder with the znode <c>change.Path</c> and the fencing token <c>change.Created</c>.</summary>
    public async Task<JsonObject> BreakAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        Znode znode = await ReadAsync(change, cancellationToken);
        LockContender holder = await FindHolderAsync(znode, static (_, holder) => CanBreak(holder), cancellationToken)
            ?? throw Conflict("This znode is not a lock holder. Nothing was changed.");
        try
        {
            if (!await LockBreaker.BreakAsync(reader.Client, holder.Path, holder.FencingToken, cancellationToken))
                throw Conflict(Gone);
            logger.ZnodeChanged(change.User, "broke a lock by deleting", holder.Path.Value);
            return [];
        }
        finally
        {
            invalidate();
        }
    }

    /// <summary>Replaces the leader with the znode <c>change.Path</c> and the fencing token <c>change.Created</c>.</summary>
    public async Task<JsonObject> HandOverAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        const string NotLeader = "This participant is no longer the leader. Nothing was changed.";
        if (await reader.StatAsync(change.Path, cancellationToken) is not { } znode || !RecipeInspector.IsRelevant(znode))
            throw Conflict(NotLeader);

        var handover = new LeaderHandover(reader.Client, change.Path.Parent, isElection);
        IReadOnlyList<LockContender> participants = await handover.ReadAsync(cancellationToken);
        if (participants is not [var leader, ..] || leader.FencingToken.ToString(CultureInfo.InvariantCulture) != change.Created)
            throw Conflict(NotLeader);

        try
        {
            // Log before the wait, because the leader can still resign after it has timed out.
            logger.ZnodeChanged(change.User, "asked for a handover from", leader.Path.Value);
            (LockContender next, string? warning) = await handover.RunAsync(participants, LeaderHandover.DefaultTimeout, cancellationToken);
            return new() { ["leader"] = LeaderHandover.NameOf(next), ["warning"] = warning };
        }
        catch (HandoverException e)
        {
            throw new RequestRejectedException(e.HasMoved ? StatusCodes.Status424FailedDependency : StatusCodes.Status409Conflict, e.Message, e);
        }
        finally
        {
            invalidate();
        }
    }

    private static RequestRejectedException Conflict(string message) => new(StatusCodes.Status409Conflict, message);

    private async Task<Znode> ReadAsync(ZnodeChange change, CancellationToken cancellationToken)
    {
        Znode? znode = change.Path.IsRoot ? null : await reader.Client.TryGetAsync(change.Path, cancellationToken);
        return znode is not null && znode.Stat.Czxid.ToString(CultureInfo.InvariantCulture) == change.Created ? znode : throw Conflict(Gone);
    }

    /// <summary>Finds the holder without reading the other contenders' data, because their names alone determine the queue order.</summary>
    private async Task<LockContender?> FindHolderAsync(
        Znode znode, Func<LockDescription, LockContender, bool> isEligible, CancellationToken cancellationToken)
    {
        Znode? parent = await reader.StatAsync(znode.Path.Parent, cancellationToken);
        IReadOnlyList<string> names = await reader.ListAsync(znode.Path.Parent, parent?.Stat.NumChildren ?? 0, cancellationToken) ?? [];
        List<Znode> queued =
            [.. TreeWalk.Children(znode.Path.Parent, names).Select(path => path == znode.Path ? znode : new(path, ReadOnlyMemory<byte>.Empty, Stat: default))];
        if (await reader.StatAsync(QueueRecognition.KazooEntryLockOf(znode.Path.Parent), cancellationToken) is { } entryLock)
            queued.Add(entryLock);
        return (
            from queue in RecipeInspector.Recognize(queued).Locks
            where !isElection(queue)
            from holder in queue.Holders
            where holder.Path == znode.Path && isEligible(queue, holder)
            select holder).FirstOrDefault();
    }
}
