using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Creates a persistent znode and its missing parents in one transaction, so that no reader sees the parents without it.</summary>
internal static class AtomicCreate
{
    /// <summary>The most znodes in one transaction. Each create carries its full path, so the request size grows quadratically.</summary>
    private const int MaxParents = 128;

    public static bool Supports(CreateOptions options) =>
        options is { HasPersistentParents: true, Kind: CreateKind.Persistent, TimeToLive: null, ListSiblings: false };

    /// <summary>Tries the transaction once, after a plain create has failed because the parent is missing.</summary>
    /// <returns>
    /// The znode, or null if the caller must repeat its create. If the transaction is too large, only the parents are created.
    /// </returns>
    public static async ValueTask<Znode?> TryAsync(
        ZnodeOperations operations, ZnodePath path, byte[] data, CreateOptions options, CancellationToken cancellationToken)
    {
        List<ZnodePath> missing = [path];
        while (missing[0].Parent is { IsRoot: false } parent && missing.Count <= MaxParents
            && await IsMissingAsync(operations, parent, cancellationToken))
        {
            missing.Insert(0, parent);
        }

        MultiOperation[] creates =
        [
            .. missing.Select(next => new MultiOperation(
                OpCode.Create2,
                operations.Paths.ToServer(next),
                next == path ? data : [],
                operations.Access.For(next, next == path ? options.Acl : null))),
        ];
        if (missing.Count > MaxParents || await TryCommitAsync(operations, creates, cancellationToken) is not { } outcome)
        {
            await new ParentCreator(operations).EnsureAsync(path.Parent, options, cancellationToken);
            return null;
        }

        if (outcome.Committed)
            return new(path, data, await StatAsync(operations, path, outcome.Results[^1].Stat, data.Length, cancellationToken));
        if (outcome.Error is not (ErrorCode.NodeExists or ErrorCode.NoNode))
            throw ServerErrors.Of(outcome.Error, "create", missing[Math.Max(outcome.FailedIndex, 0)]);
        if (outcome.Error == ErrorCode.NoNode && operations.Paths.IsChildOfChroot(missing[0]))
            await ChrootCreator.EnsureAsync(operations, cancellationToken);
        return null;
    }

    /// <returns>Null if the request is too large to send.</returns>
    private static async ValueTask<TransactionOutcome?> TryCommitAsync(
        ZnodeOperations operations, MultiOperation[] creates, CancellationToken cancellationToken)
    {
        try
        {
            MultiResult[] results = [.. (await operations.MultiAsync(new(creates), cancellationToken)).Results];
            return new(Array.TrueForAll(results, static result => result.Type != OpCode.Error), results);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.BadArguments)
        {
            return null;
        }
    }

    private static async ValueTask<bool> IsMissingAsync(ZnodeOperations operations, ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            return await operations.ExistsAsync(path, cancellationToken) is null;
        }
        catch (AccessDeniedException)
        {
            return false;
        }
    }

    /// <summary>
    /// Returns the stat that the znode had when it was created. Apache ZooKeeper returns no stat for a create in a transaction, so in that
    /// case the creation zxid and time are read from the znode.
    /// </summary>
    private static async ValueTask<ZnodeStat> StatAsync(
        ZnodeOperations operations, ZnodePath path, ZnodeStat stat, int length, CancellationToken cancellationToken)
    {
        try
        {
            if (stat.Czxid == 0)
                stat = await operations.ExistsAsync(path, cancellationToken) ?? default;
        }
        catch (CoordinationException)
        {
            // The create succeeded, so it must not be reported as failed. The zxids and times stay zero.
        }

        return new(stat.Czxid, stat.Czxid, stat.Ctime, stat.Ctime, 0, 0, 0, 0, length, 0, stat.Czxid);
    }
}
