using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Layout: one persistent znode, created by the first write. Additions use compare-and-set on its version.</summary>
internal sealed class DistributedCounter(RecipeContext context, ZnodePath path, CounterLayout layout) : IDistributedCounter
{
    private const int LongestGapMilliseconds = 50;

    private static readonly Int32Format Narrow = new();
    private static readonly Int64Format Wide = new();

    private readonly ValueZnode _znode = new(context.Client, path, layout == CounterLayout.Int32 ? Narrow : Wide);

    public async ValueTask<long> GetAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return Read(await context.Client.TryGetAsync(path, cancellationToken));
    }

    public async ValueTask<CounterResult> AddAsync(long delta, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        cancellationToken.ThrowIfCancellationRequested();
        var last = UpdateQueue.LastBatch(context.Client, path) as AdditionBatch;
        if (last?.Layout == layout && last.TryJoin(delta, cancellationToken) is { } position)
            return await last.WaitAsync(position, cancellationToken);

        var batch = new AdditionBatch(layout, delta, cancellationToken);
        _ = batch.CompleteAsync(() => UpdateQueue.RunAsync(context.Client, path, batch, queue => TakeTurnAsync(queue, batch, last), batch.Abandoned));
        return await batch.WaitAsync(0, cancellationToken);
    }

    public async ValueTask SetAsync(long value, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        await _znode.SetAsync(Write(value), cancellationToken);
    }

    /// <summary>
    /// Leaves a random gap of up to two write times after the previous batch. Another client learns of a conflict one fsync later than this
    /// client learns of its success, so without a gap it would lose every race.
    /// </summary>
    private async Task<CounterResult?[]> TakeTurnAsync(UpdateQueue queue, AdditionBatch batch, AdditionBatch? previous)
    {
        if (previous is not null)
        {
            double longest = Math.Min(2 * previous.Duration.TotalMilliseconds, LongestGapMilliseconds);
            await Task.Delay(TimeSpan.FromMilliseconds(longest * Random.Shared.NextDouble()), context.Time, batch.Abandoned);
        }

        long began = context.Time.GetTimestamp();
        CounterResult?[] results = await AddExclusiveAsync(queue, batch);
        batch.Duration = context.Time.GetElapsedTime(began);
        return results;
    }

    private async Task<CounterResult?[]> AddExclusiveAsync(UpdateQueue queue, AdditionBatch batch)
    {
        // The last caller to join may have seen a newer state than the previous update wrote.
        batch.Close();
        queue.ForgetWritten();
        CancellationToken cancellationToken = batch.Abandoned;
        Addition? unknown = null;
        while (true)
        {
            Addition? addition = null;
            try
            {
                Znode? znode = await queue.ReadAsync(cancellationToken);
                long before = Read(znode);
                addition = new(znode, before, batch.AddTo(before));
                if (unknown is not null && !addition.HasSameBasisAs(unknown))
                {
                    if (addition.MayShow(unknown))
                        return unknown.AsUnknown();
                    unknown = null;
                }

                // A repeated write must have the same sum, even if a caller has canceled, because either of the writes can be applied.
                addition = unknown ?? addition;
                if (addition.After is not { } after)
                    return addition.Parts;

                ReadOnlyMemory<byte> data = Write(after);
                if (await _znode.TryWriteAsync(znode?.Stat.Version, data, cancellationToken) is { } stat)
                {
                    queue.Wrote(data, stat);
                    return addition.Parts;
                }
            }
            catch (OutcomeUnknownException) when (addition is not null)
            {
                unknown ??= addition;
            }
            catch (Exception e) when (unknown is not null && (e is CoordinationException || RetryRules.IsUnavailable(e)))
            {
                return unknown!.AsUnknown();
            }
        }
    }

    private long Read(Znode? znode) => znode is null ? 0 : layout == CounterLayout.Int32 ? Narrow.Read(znode, 0) : Wide.Read(znode, 0);

    private ReadOnlyMemory<byte> Write(long value) => layout == CounterLayout.Int32 ? Narrow.Write(checked((int)value)) : Wide.Write(value);

    /// <summary>One attempt to add.</summary>
    /// <param name="Basis">The znode that was read, or null if it does not exist.</param>
    /// <param name="Before">The value that was read.</param>
    /// <param name="Parts">The result for each caller of the batch.</param>
    private sealed record Addition(Znode? Basis, long Before, CounterResult?[] Parts)
    {
        /// <summary>The value to write, or null if there is nothing to add.</summary>
        public long? After => Array.FindLast(Parts, static part => part is not null)?.After;

        /// <summary>
        /// Whether both attempts read the same version of the znode. Repeating the write is then safe, because only one write can succeed
        /// on that version.
        /// </summary>
        public bool HasSameBasisAs(Addition earlier) =>
            Basis?.Stat.Czxid == earlier.Basis?.Stat.Czxid && Basis?.Stat.Version == earlier.Basis?.Stat.Version;

        /// <summary>
        /// Whether the earlier write may have succeeded, judging by the znode just read. It certainly failed if the znode has the version
        /// that the write would have produced but a different value, because another client then wrote that version.
        /// </summary>
        public bool MayShow(Addition earlier) => Before == earlier.After || Basis is null
            || Basis.Stat.Version != (earlier.Basis is { } basis ? unchecked(basis.Stat.Version + 1) : 0)
            || (earlier.Basis is not null && earlier.Basis.Stat.Czxid != Basis.Stat.Czxid);

        public CounterResult?[] AsUnknown() =>
            Array.ConvertAll(Parts, static part => part is { } result ? result with { Outcome = CounterOutcome.Unknown } : part);
    }
}
