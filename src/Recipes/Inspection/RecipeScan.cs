using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>One walk through a subtree. It keeps only the znodes that may belong to a recipe.</summary>
internal sealed class RecipeScan(ICoordinationClient client, RecipeScanOptions options)
{
    /// <summary>The maximum number of pipelined requests. It bounds the memory that their responses use.</summary>
    private const int MaxInFlight = 128;

    public List<Znode> Relevant { get; } = [];

    public List<ZnodePath> Skipped { get; } = [];

    public List<ZnodePath> Queues { get; } = [];

    public async Task RunAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        Stack<ZnodePath> pending = new([root]);

        // Also scan the sibling where the waiters of a kazoo semaphore queue, because it is outside the semaphore's subtree.
        if (!root.IsRoot)
            pending.Push(QueueRecognition.KazooEntryLockOf(root));

        // Failures are reported at the top of the application's chroot, which can be any ancestor.
        for (ZnodePath path = root; options.IncludeWork && !path.IsRoot; path = path.Parent)
            pending.Push(FailureRecord.DirectoryIn(path.Parent));

        // Sync first, because a lagging follower could report holders that have already released. A read-only server rejects the sync.
        try
        {
            await client.SyncAsync(root, cancellationToken);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
        {
            // Continue with the read-only server's state, which is the newest available.
        }

        ApplicationSurvey? survey = null;
        for (int scanned = 0; pending.Count > 0; options.Progress?.Report(scanned))
        {
            List<Task<Visit>> batch = [];
            while (batch.Count < MaxInFlight && pending.TryPop(out ZnodePath path))
                batch.Add(VisitAsync(path, cancellationToken));

            foreach (Visit visit in await Task.WhenAll(batch))
            {
                scanned++;
                if (visit.Znode is { } znode)
                    Relevant.Add(znode);
                if (visit.IsQueue)
                    Queues.Add(visit.Path);
                if (visit.IsDenied)
                {
                    Skipped.Add(visit.Path);
                    survey ??= await ApplicationSurvey.ReadAsync(client, cancellationToken);
                    foreach (ZnodePath application in survey.GetRootsUnder(visit.Path))
                        pending.Push(application);
                }

                foreach (string name in visit.Children)
                    pending.Push(visit.Path / name);
            }
        }
    }

    private async Task<Visit> VisitAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        try
        {
            ZnodeChildren children = await client.GetChildrenAsync(path, cancellationToken);
            bool isWanted = QueueRecognition.IsRelevant(path, children.Stat) || IsWork(new(path, ReadOnlyMemory<byte>.Empty, children.Stat))
                || (options.IncludeServices && children.Stat is { NumChildren: 0, DataLength: > 0 });
            Znode? znode = isWanted ? await client.TryGetAsync(path, cancellationToken) : null;
            (bool isQueue, IReadOnlyList<string> others) = await QueueSearch.ExamineAsync(client, path, children.Names, cancellationToken);
            return new(
                path, others, znode is not null && (RecipeInspector.IsRelevant(znode) || IsWork(znode)) ? znode : null,
                IsQueue: isQueue || QueueSearch.IsEmptyQueue(path, children.Stat));
        }
        catch (ZnodeNotFoundException)
        {
            return new(path, []);
        }
        catch (AccessDeniedException)
        {
            return new(path, [], await PlaceholderAsync(path, cancellationToken), IsDenied: true);
        }
    }

    private bool IsWork(Znode znode) => options.IncludeWork && WorkInspector.IsRelevant(znode);

    /// <summary>Returns a placeholder for an unreadable contender. Omitting it would make the next waiter look like the holder.</summary>
    private async Task<Znode?> PlaceholderAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        if (!QueueRecognition.IsRelevant(path, stat: default) && !IsWork(new(path, ReadOnlyMemory<byte>.Empty, Stat: default)))
            return null;

        try
        {
            return await client.ExistsAsync(path, cancellationToken) is { } stat ? new(path, ReadOnlyMemory<byte>.Empty, stat) : null;
        }
        catch (AccessDeniedException)
        {
            return new(path, ReadOnlyMemory<byte>.Empty, Stat: default);
        }
    }

    private sealed record Visit(ZnodePath Path, IReadOnlyList<string> Children, Znode? Znode = null, bool IsDenied = false, bool IsQueue = false);
}
