using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Finds the znodes of a local copy that are still current after a reconnect, by comparing stats.</summary>
/// <remarks>
/// <para>Unless the servers' data was replaced, equal czxid and mzxid prove that a znode is the same and has the same value. Replaced data
/// reuses zxids, so nothing is current after a history reset. The times are compared too, for a replacement that the client could not
/// detect.</para> <para>Parents are checked before their children. A current child existed from when it was copied until its own check, and
/// so also at its parent's check. If the parent's stat counts as many children as are current, there are no others, and no listing is
/// needed.</para> <para><c>setWatches</c> could make Apache do the comparison. But it would leave up to two watches per znode and client on
/// the server, which only one request per watch can remove, and it does not report changed ACLs.</para>
/// </remarks>
internal sealed class CopyValidator(ZnodeOperations operations)
{
    private const int BatchSize = 128;

    /// <summary>
    /// The largest value to check in a batch if the server cannot omit values. A larger one costs more than a separate request.
    /// </summary>
    private const int MaxBatchedValue = 1024;

    private const int BatchPauseMilliseconds = 60_000;

    private static readonly MultiOperation OptIn = new(OpCode.GetData, StatOnlyReads.OptInPath);

    /// <summary>The servers change quota statistics and the configuration without changing their stats.</summary>
    private static readonly ZnodePath SystemRoot = "/zookeeper";

    private long _noBatchesUntil = long.MinValue;

    /// <summary>A counter that changes whenever the servers' data is replaced. Read it before reading the znodes of a copy.</summary>
    public int History => operations.Loop.Publisher.HistoryResets;

    /// <summary>Returns the znodes that are readable and unchanged, each with its current stat.</summary>
    /// <param name="copy">The znodes as last read.</param>
    /// <param name="history">The value of <see cref="History"/> before they were read.</param>
    /// <param name="cancellationToken">Cancels the reads.</param>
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

        // A reset is published before the first response of its connection completes.
        if (History != history)
            unchanged.Clear();
        return unchanged;
    }

    /// <summary>The ACL version is compared because <c>exists</c> does not check permissions on older servers.</summary>
    private static Znode? IfUnchanged(Znode known, ZnodeStat now) =>
        now with { Cversion = known.Stat.Cversion, NumChildren = known.Stat.NumChildren, Pzxid = known.Stat.Pzxid } == known.Stat
            ? known with { Stat = now }
            : null;

    /// <summary>Asks the server what it supports, and returns the size of the largest value to check in a batch.</summary>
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
            // A request or response over a packet limit closes the connection. Repeating it after each reconnect would never end.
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
