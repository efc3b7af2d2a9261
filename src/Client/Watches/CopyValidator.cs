using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Compares stats to find which znodes of a cached subtree are unchanged after a reconnect.</summary>
/// <remarks>
/// <para>Equal czxid and mzxid prove that a znode is unchanged, unless the servers' data was replaced, which reuses zxids. So after a
/// history reset, all znodes count as changed. The timestamps are compared too, in case the client did not detect a replacement.</para>
/// <para>Parents are checked before their children, so an unchanged child also existed when its parent was checked. If the parent's child
/// count equals the number of unchanged children, the parent has no new children and need not be listed.</para> <para><c>setWatches</c>
/// could make Apache do the comparison, but it does not report changed ACLs. It would also leave up to two watches per znode on the server,
/// and removing each takes a request.</para>
/// </remarks>
internal sealed class CopyValidator(ZnodeOperations operations)
{
    private const int BatchSize = 128;

    /// <summary>If the server lacks stat-only reads, a znode with more data than this is cheaper to check alone than in a batch.</summary>
    private const int MaxBatchedValue = 1024;

    private const int BatchPauseMilliseconds = 60_000;

    private static readonly MultiOperation OptIn = new(OpCode.GetData, StatOnlyReads.OptInPath);

    /// <summary>Stats prove nothing in this subtree: servers change quota statistics and the configuration without updating them.</summary>
    private static readonly ZnodePath SystemRoot = "/zookeeper";

    private long _noBatchesUntil = long.MinValue;

    /// <summary>A counter that changes whenever the servers' data is replaced. Read it before reading the znodes of a copy.</summary>
    public int History => operations.Loop.Publisher.HistoryResets;

    /// <summary>Returns the znodes that are readable and unchanged, each with its current stat.</summary>
    /// <param name="copy">The znodes as last read.</param>
    /// <param name="history">The value of <see cref="History"/> before they were read.</param>
    public async ValueTask<IReadOnlyDictionary<ZnodePath, Znode>> FindUnchangedAsync(
        IEnumerable<Znode> copy, int history, CancellationToken cancellationToken)
    {
        Dictionary<ZnodePath, Znode> unchanged = [];
        Znode[] known = [.. copy.Where(znode => !new ZnodePath(operations.Paths.ToServer(znode.Path)).IsAtOrBelow(SystemRoot))];
        if (known.Length == 0)
            return unchanged;

        int maxBatched = await FindMaxBatchedAsync(known[0].Path, cancellationToken);
        IEnumerable<Znode[]> groups = known.GroupBy(static znode => TreeReader.Slashes(znode.Path)).OrderBy(static level => level.Key)
            .SelectMany(static level => level.Chunk(TreeReader.AtOnce));
        foreach (Znode[] group in groups.TakeWhile(_ => History == history))
        {
            ILookup<bool, Znode> batched = group.ToLookup(znode => znode.Data.Length <= maxBatched);
            Znode?[][] results = await Task.WhenAll(batched[true].Chunk(BatchSize).Select(batch => CheckBatchAsync(batch, cancellationToken))
                .Append(CheckEachAsync(batched[false], cancellationToken)));
            foreach (Znode znode in results.SelectMany(static result => result).OfType<Znode>())
                unchanged[znode.Path] = znode;
        }

        // Check for a history reset last: it is published before any response on the new connection completes.
        if (History != history)
            unchanged.Clear();
        return unchanged;
    }

    /// <summary>
    /// Also compares the ACL version, because on older servers <c>exists</c> succeeds even if read permission was revoked.
    /// </summary>
    private static Znode? IfUnchanged(Znode known, ZnodeStat now) =>
        now with { Cversion = known.Stat.Cversion, NumChildren = known.Stat.NumChildren, Pzxid = known.Stat.Pzxid } == known.Stat
            ? known with { Stat = now }
            : null;

    /// <summary>
    /// Returns the maximum data size of a znode that is checked in a batch, or -1 if the server does not support batches.
    /// </summary>
    private async ValueTask<int> FindMaxBatchedAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        Reply<MultiResponse> reply =
            await operations.SendAsync(Operation.GetMany, path, Requests.MultiRead(new([OptIn])), cancellationToken, ExpectedErrors.Unknown);
        if (reply.Error != ErrorCode.Ok)
            return -1;
        return reply.Body.Results is [{ Type: OpCode.GetData }] ? int.MaxValue : MaxBatchedValue;
    }

    private async Task<Znode?[]> CheckBatchAsync(Znode[] batch, CancellationToken cancellationToken)
    {
        if (operations.Loop.Time.Milliseconds < Volatile.Read(ref _noBatchesUntil))
            return await CheckEachAsync(batch, cancellationToken);

        MultiRequest request = new([OptIn, .. batch.Select(znode => new MultiOperation(OpCode.GetData, operations.Paths.ToServer(znode.Path)))]);
        var call = new Call<MultiRequest, MultiResponse>(OpCode.MultiRead, DisconnectRule.OutcomeUnknown, request, batch[0].Path);
        try
        {
            Reply<MultiResponse> reply = await operations.SendAsync(Operation.GetMany, batch[0].Path, call, cancellationToken, ExpectedErrors.Unknown);
            if (reply.Error == ErrorCode.Ok && reply.Body.Results.Count == batch.Length + 1)
            {
                return [.. batch.Zip(
                    reply.Body.Results.Skip(1), static (known, now) => now.Type == OpCode.GetData ? IfUnchanged(known, now.Stat) : null)];
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ConnectionUnavailableException
            or CoordinationException { Code: ErrorCode.BadArguments })
        {
            // Stop batching for a while: an oversized request or response closes the connection, and would do so after every reconnect.
            Volatile.Write(ref _noBatchesUntil, operations.Loop.Time.Milliseconds + BatchPauseMilliseconds);
            cancellationToken.ThrowIfCancellationRequested();
        }

        return await CheckEachAsync(batch, cancellationToken);
    }

    private Task<Znode?[]> CheckEachAsync(IEnumerable<Znode> znodes, CancellationToken cancellationToken) =>
        Task.WhenAll(znodes.Select(known => CheckAsync(known, cancellationToken)));

    private async Task<Znode?> CheckAsync(Znode known, CancellationToken cancellationToken)
    {
        try
        {
            return await operations.ExistsAsync(known.Path, cancellationToken) is { } now ? IfUnchanged(known, now) : null;
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }
}
