using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>Fills a recipe index by walking a subtree, and keeps it current by reading only the znodes that change.</summary>
/// <param name="isCandidate">
/// Decides whether to read a znode's data. The znode passed to it has no data yet, and may have an all-zero stat.
/// </param>
/// <param name="maxDataBytes">The size of the largest value to read.</param>
internal sealed class RecipeScan<T>(ZnodeReader reader, ZnodePath root, RecipeIndex<T> index, Func<Znode, bool> isCandidate, int maxDataBytes)
    : Scan<T>(reader.Client)
{
    private const int MaxPostponed = 100_000;
    private const int MaxAssignmentBytes = 1024 * 1024;

    /// <summary>
    /// Changed znodes that are not indexed until the walk ends, because the walk had not reached their recipe. Indexing a lock waiter's
    /// znode without its siblings would make that waiter look like the holder.
    /// </summary>
    private readonly HashSet<ZnodePath> _postponed = [];

    private int _visited;
    private SkippedZnodes _skipped = SkippedZnodes.None;
    private bool _reachedLimit;

    /// <summary>Whether the last pass found that a watch reports every change to the indexed znodes.</summary>
    private bool _isWatched;

    /// <summary>The most znodes that one pass visits.</summary>
    public int Limit { get; init; } = int.MaxValue;

    /// <summary>Whether the scan fills <see cref="ScanState{T}.Work"/>.</summary>
    public bool KeepsWork { get; init; }

    /// <summary>Receives the paths that have changed, including those of znodes that are already gone.</summary>
    public Action<IEnumerable<ZnodePath>>? Changed { get; init; }

    protected override async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            using IZnodeChangeTracker? tracker = await TrackAsync(cancellationToken);
            while (await PassAsync(tracker, cancellationToken))
            {
                // No delay is needed here, because PassAsync returns only when the next pass is due.
            }

            // The tracker has missed changes, so the index may be outdated. Walk the tree again with a new tracker.
            MarkIncomplete();
            await Task.Delay(UpdateInterval, cancellationToken);
        }
    }

    /// <returns>Null if the server has no recursive watches or does not permit this one.</returns>
    private async Task<IZnodeChangeTracker?> TrackAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await reader.Client.TryTrackChangesAsync([root], static () => { }, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            return null;
        }
    }

    /// <returns>False if the tracker is no longer valid.</returns>
    private async Task<bool> PassAsync(IZnodeChangeTracker? tracker, CancellationToken cancellationToken)
    {
        Schedule.BeginPass();

        // The walk finds only existing znodes, so reread the indexed ones to detect deletions that raised no event.
        await RefreshAsync([.. index.Znodes.Select(static znode => znode.Path)], cancellationToken);
        index.IsTruncated &= index.IsFull;
        var walk = new TreeWalk(reader, root, Limit) { SkipsSystem = true, SkipsItems = true };
        await foreach (List<Znode> batch in walk.RunAsync(cancellationToken))
        {
            await StoreAsync(batch, cancellationToken);
            if (!await ApplyChangesAsync(tracker, cancellationToken))
                return false;
            if (!IsComplete)
                (_visited, _skipped) = (walk.Visited, walk.Skipped);
            Publish(IsComplete, walk.Unfinished);
        }

        await RefreshAsync([.. _postponed], cancellationToken);
        _postponed.Clear();
        (_visited, _skipped, _reachedLimit) = (walk.Visited, walk.Skipped, walk.IsTruncated);
        Publish(isComplete: true, unfinished: null);
        Schedule.EndPass();
        _isWatched = tracker is not null && !index.Znodes.Any(static znode => ZnodeReader.IsDenied(znode) || znode.Data.Length < znode.Stat.DataLength);

        // Repeat the walk periodically, because servers send no events for ACL changes or for znodes that the client may not read.
        while (!(_isWatched ? Schedule.IsDue(TimeSpan.FromMinutes(1), factor: 100) : Schedule.IsDue(TimeSpan.FromSeconds(2))))
        {
            await Task.Delay(UpdateInterval, cancellationToken);
            if (!await ApplyChangesAsync(tracker, cancellationToken))
                return false;
            Publish(isComplete: true, unfinished: null);
        }

        return true;
    }

    private async Task<bool> ApplyChangesAsync(IZnodeChangeTracker? tracker, CancellationToken cancellationToken)
    {
        if (tracker is null)
            return true;
        if (tracker.TakeChanges() is not { } changes)
            return false;

        Changed?.Invoke(changes);
        List<ZnodePath> due = [];
        foreach (ZnodePath path in changes.Where(path => IsWanted(new(path, ReadOnlyMemory<byte>.Empty, Stat: default))))
        {
            if (IsComplete || index.HasRecipeOf(path) || _postponed.Count == MaxPostponed)
                due.Add(path);
            else
                _postponed.Add(path);
        }

        await RefreshAsync(due, cancellationToken);
        if (_isWatched && IsComplete)
            Schedule.MarkCurrent();
        return true;
    }

    private async Task RefreshAsync(List<ZnodePath> paths, CancellationToken cancellationToken)
    {
        foreach (ZnodePath[] batch in paths.Chunk(ZnodeReader.BatchSize))
        {
            List<Znode> znodes = await reader.StatAsync(batch, cancellationToken);
            foreach (ZnodePath path in batch)
                index.Set(path, znode: null);
            await StoreAsync(znodes, cancellationToken);
        }
    }

    private async Task StoreAsync(List<Znode> znodes, CancellationToken cancellationToken)
    {
        await foreach (Znode znode in reader.WithDataAsync(znodes.Where(isCandidate), maxDataBytes, cancellationToken))
            index.Set(znode.Path, RecipeInspector.IsRelevant(znode) ? znode : null);
        await foreach (Znode znode in reader.WithDataAsync(znodes.Where(IsWork), MaxAssignmentBytes, cancellationToken))
            index.Set(znode.Path, IsWork(znode) ? znode : null);
    }

    private bool IsWanted(Znode znode) => isCandidate(znode) || IsWork(znode);

    private bool IsWork(Znode znode) => KeepsWork && WorkInspector.IsRelevant(znode);

    private void Publish(bool isComplete, ZnodePath? unfinished) =>
        Publish(new(index.Describe(unfinished), _visited, _skipped, isComplete, index.IsTruncated || _reachedLimit) { Work = index.Work.Values });
}
