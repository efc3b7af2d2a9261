using System.Collections.Concurrent;
using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Extension methods for reads and deletes that take several ZooKeeper operations.</summary>
public static class ZnodeExtensions
{
    private const int MaxAttempts = 5;

    /// <summary>Reads a znode and sees every write that completed, on any client, before this call began.</summary>
    /// <remarks>The call commits a transaction that changes nothing, and then reads. It needs a quorum and costs as much as a write.</remarks>
    /// <param name="client">The client.</param>
    /// <param name="path">The path of the znode.</param>
    /// <param name="cancellationToken">A token that cancels the wait for the result.</param>
    /// <returns>The znode, or <see langword="null"/> if it does not exist.</returns>
    /// <exception cref="ConnectionUnavailableException">No server with a quorum responded.</exception>
    public static async ValueTask<Znode?> TryGetLinearizableAsync(
        this ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        await CatchUpAsync(client, path, cancellationToken);
        return await client.TryGetAsync(path, cancellationToken);
    }

    /// <summary>Deletes a znode and all its descendants, unless one of them is ephemeral.</summary>
    /// <inheritdoc cref="DeleteRecursiveAsync(ICoordinationClient, ZnodePath, bool, CancellationToken)"/>
    public static ValueTask<bool> DeleteRecursiveAsync(
        this ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken = default) =>
        client.DeleteRecursiveAsync(path, includeEphemeral: false, cancellationToken);

    /// <summary>Deletes a znode and all its descendants.</summary>
    /// <remarks>The delete is not atomic. The client lists the whole subtree, and then deletes the deepest znodes first.</remarks>
    /// <param name="client">The client.</param>
    /// <param name="path">The root of the subtree.</param>
    /// <param name="includeEphemeral">Whether to delete ephemeral znodes too. Their owners lose their locks and registrations.</param>
    /// <param name="cancellationToken">A token that stops the delete. Znodes that are already deleted stay deleted.</param>
    /// <returns><see langword="true"/> if the subtree was deleted; <see langword="false"/> if it did not exist.</returns>
    /// <exception cref="ArgumentException">The path is <c>/</c> or belongs to the server's <c>/zookeeper</c> subtree.</exception>
    /// <exception cref="InvalidOperationException">The subtree has an ephemeral znode, and those are not included.</exception>
    /// <exception cref="AccessDeniedException">A znode cannot be listed or deleted.</exception>
    /// <exception cref="ZnodeNotEmptyException">Another client keeps creating znodes in the subtree.</exception>
    public static async ValueTask<bool> DeleteRecursiveAsync(
        this ICoordinationClient client, ZnodePath path, bool includeEphemeral, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (path.IsRoot)
            throw new ArgumentException("The root cannot be deleted. Name the znodes under it that you want to delete.", nameof(path));

        await LeaveContext.Now();
        await client.SyncAsync(path, cancellationToken);

        // The session's chroot is known here, because the sync has connected the client.
        bool lacksChroot = client is CoordinationClient { IsView: true } || ReferenceEquals(client, client.SharedServices?.Client);
        ZnodePath onServer = lacksChroot ? path : new PathMap(client.Session.Chroot).ToServer(path);
        if (onServer.IsAtOrBelow("/zookeeper"))
            throw new ArgumentException(OneLine($"{onServer} belongs to the server and cannot be deleted."), nameof(path));

        long? rootCreated = null;
        for (int attempt = 1; ; attempt++)
        {
            ZnodePath[] subtree = await ListAsync(client, path, includeEphemeral, IsOriginalRoot, cancellationToken);
            try
            {
                foreach (IEnumerable<ZnodePath> level in subtree.GroupBy(DepthOf).OrderByDescending(static level => level.Key))
                {
                    foreach (ZnodePath[] group in level.Chunk(TreeReader.AtOnce))
                        await Task.WhenAll(group.Select(znode => client.DeleteAsync(znode, cancellationToken: cancellationToken).AsTask()));
                }

                return subtree.Length > 0 || attempt > 1;
            }
            catch (Exception e) when (e is ZnodeNotEmptyException or OutcomeUnknownException && attempt < MaxAttempts)
            {
                // The next attempt lists and deletes the remaining znodes. It must see the deletes whose replies were lost.
                await CatchUpAsync(client, path, cancellationToken);
            }
        }

        // A root with another czxid was created after the subtree had been deleted, so it stays.
        bool IsOriginalRoot(ZnodeStat root) => root.Czxid == (rootCreated ??= root.Czxid);
    }

    private static int DepthOf(ZnodePath path) => path.Value.AsSpan().Count('/');

    private static async Task<ZnodePath[]> ListAsync(
        ICoordinationClient client, ZnodePath root, bool includeEphemeral, Func<ZnodeStat, bool> isOriginalRoot, CancellationToken cancellationToken)
    {
        ConcurrentQueue<ZnodePath> found = new();
        await TreeReader.WalkAsync(root, VisitAsync, skips: static _ => false);
        return [.. found];

        async Task VisitAsync(ZnodePath path, ConcurrentBag<ZnodePath> next)
        {
            try
            {
                ZnodeChildren children = await client.GetChildrenAsync(path, cancellationToken);
                if (path == root && !isOriginalRoot(children.Stat))
                    return;
                if (children.Stat.EphemeralOwner != 0 && !includeEphemeral)
                {
                    throw new InvalidOperationException(OneLine(
                        $"Cannot delete {root} because {path} is ephemeral, so a session is using it, for example as a lock. "
                        + "To delete it anyway, pass includeEphemeral: true."));
                }

                found.Enqueue(path);
                foreach (string name in children.Names)
                    next.Add(path.Child(name));
            }
            catch (ZnodeNotFoundException)
            {
                // There is nothing to delete.
            }
        }
    }

    /// <summary>
    /// Brings the connected server up to date by committing a transaction, which needs a quorum even if its check fails. A <c>sync</c> is
    /// not enough: an Apache leader answers it without a quorum, even if another server has already replaced it as leader.
    /// </summary>
    private static async Task CatchUpAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        // Check a child instead of the root, because a transaction on the root would create a missing chroot.
        ZnodePath target = path.IsRoot ? path / "any" : path;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await client.BeginTransaction().Check(target, -1).TryCommitAsync(cancellationToken);
                return;
            }
            catch (OutcomeUnknownException e)
            {
                if (attempt == MaxAttempts)
                    throw new ConnectionUnavailableException(
                        Invariant($"Cannot read {path} because the connection was lost {attempt} times."), path, e);
            }
            catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
            {
                // The server rejects writes: it is read-only, or its disk is full. Fall back to a sync. A Coordination server with a full
                // disk still confirms a sync with a quorum, and a read-only server rejects the sync too.
                await client.SyncAsync(path, cancellationToken);
                return;
            }
        }
    }
}
