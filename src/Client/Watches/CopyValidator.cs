using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Compares stats to find which znodes of a cached subtree are unchanged after a reconnect.</summary>
/// <remarks>
/// <para>Equal czxid and mzxid prove that a znode is unchanged, unless the servers' data was replaced, which reuses zxids. So if the client
/// has detected a replacement, all znodes count as changed. The timestamps are compared too, in case it missed one.</para> <para>Parents
/// are checked before their children, so an unchanged child also existed when its parent was checked. If the parent's child count equals
/// the number of unchanged children, the parent has no new children and need not be listed.</para> <para>The client does not use
/// <c>setWatches</c> to have Apache do the comparison, because that does not report changed ACLs. It would also leave up to two watches per
/// znode on the server, and removing each takes a request.</para>
/// </remarks>
internal sealed class CopyValidator(ZnodeOperations operations)
{
    private const int BatchSize = 128;

    /// <summary>
    /// The largest data size of a znode that is checked in a multi-read, if the server cannot omit the data from the results. A larger
    /// znode is cheaper to check with its own <c>exists</c> request.
    /// </summary>
    private const int MaxBatchedValue = 1024;

    private const int BatchPauseMilliseconds = 60_000;

    private static readonly MultiOperation OptIn = new(OpCode.GetData, StatOnlyReads.OptInPath);

    /// <summary>
    /// Znodes in this subtree always count as changed, because servers change quota statistics and the configuration without updating the
    /// znode's stat.
    /// </summary>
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

        // If the servers' data was replaced, equal stats prove nothing. Checking at the end is enough, because the client publishes a
        // replacement before it completes any request on the new connection.
        if (History != history)
            unchanged.Clear();
        return unchanged;
    }

    /// <summary>
    /// Returns the znode with its current stat if only its children have changed, or else null. A changed ACL version counts as a change,
    /// because on older servers <c>exists</c> succeeds even if read permission was revoked.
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
