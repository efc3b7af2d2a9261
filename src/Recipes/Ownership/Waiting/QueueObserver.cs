using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Finds a contender's position in a lock's queue. A short queue is listed each time. For a long queue, a client's waiters share one
/// listing, and each checks only whether the znodes ahead of it still exist. That keeps the total cost linear in the number of waiters.
/// </summary>
/// <remarks>
/// A contender is reported as first in only two cases. Either a listing made after its znode was created shows no znode that blocks it, or
/// every blocking znode in such a listing was found deleted and the contender's own znode was then found to exist.
/// </remarks>
internal sealed class QueueObserver(RecipeContext context, ZnodePath path, QueueRules rules, ContenderKind kind)
{
    /// <summary>How many contenders of this kind can be holders at once.</summary>
    public int Capacity => kind.BlocksItself ? rules.Places : int.MaxValue;

    public ContenderReader NewReader() => new(context.Client, path, rules);

    public async Task<QueueView> ReadPositionAsync(Contender contender, ContenderReader reader, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();

        // Return early if the session is lost. A client's waiters wake one at a time, so waiting for a connection would delay the rest.
        SessionInfo session = context.Client.Session;
        if (session.Id != contender.Owner || session.Lost.IsCancellationRequested)
            return new(default, First: null, ChangedBy: 0, Unverified: []);
        if (contender.Waiter is not { } waiter)
            return Read(await context.Client.GetChildrenAsync(path, cancellationToken), contender, reader);

        return await (!kind.BlocksItself && waiter.Predecessor is not null
            ? ShareCheckAsync(contender, waiter, reader, cancellationToken)
            : CheckAsync(contender, waiter, reader, cancellationToken));
    }

    /// <summary>Counts how many new contenders would become holders. The count can be too high, but reflects every earlier release.</summary>
    public async Task<int> CountVacanciesAsync()
    {
        // The transaction goes through the leader, as an attempt's create does, so that the listing after it is not stale.
        Task barrier = context.Client.BeginTransaction().Check(path, -1).TryCommitAsync(CancellationToken.None).AsTask();
        Task<IReadOnlyList<string>> names = context.Client.NamesAsync(path, CancellationToken.None).AsTask();
        await Task.WhenAll(barrier, names);

        ContenderReader reader = NewReader();
        string[] blockers = [.. reader.Read(await names).Entries
            .Where(entry => kind.BlockedBy.Contains(entry.Kind.BaseName, StringComparer.Ordinal))
            .Select(static entry => entry.Name)];
        int taken = blockers.Count(ContenderName.IsProtected);
        if (taken == 0 && blockers.Length > 0 && await reader.CheckAsync([blockers[0]], CancellationToken.None))
            taken = 1;
        return taken >= rules.Places ? 0 : Capacity - taken;
    }

    /// <summary>Finds a contender in a listing.</summary>
    /// <param name="reader">Tracks which children are nested locks.</param>
    /// <param name="stamp">The result of <see cref="LocalQueue.BeginListing"/> if other waiters can use the listing; otherwise 0.</param>
    public QueueView Read(ZnodeChildren children, Contender contender, ContenderReader? reader, long stamp = 0)
    {
        QueueSnapshot queue = reader?.Read(children.Names) ?? new(children.Names, rules);
        if (queue.Foreign is { } foreign)
            context.ForeignChildren.Check(path, foreign, rules);
        string? first = queue.First;
        if (contender.Waiter is { Queue: var local })
        {
            local.First = first;
            if (stamp > 0 && local.IsShared)
                local.Share(SharedListing.TryCreate(queue, kind, rules.DowngradeBlocks(kind), stamp));
        }

        // A child that seems to block this contender may be the path of another lock, so the caller must verify it. For a lock, only the
        // nearest blocker needs that. For a semaphore, every child without Curator's _c_ prefix does.
        ContenderPlace place = queue.Find(contender.Name, contender.Sequence, kind);
        string[] unverified = [];
        if (place.Ahead >= rules.Places)
            unverified = rules.Places == 1 ? [place.Nearest!] : [.. queue.Names.Where(static name => !ContenderName.IsProtected(name))];
        return new(place, first, children.Stat.Pzxid, unverified);
    }

    /// <summary>
    /// Reports the number of contenders that must leave before this one becomes a holder, whenever that number changes, until the token is
    /// canceled. Each change to the queue costs a read.
    /// </summary>
    public async Task FollowPositionAsync(Contender contender, IProgress<int> position, CancellationToken cancellationToken)
    {
        int last = -1;
        ContenderReader reader = NewReader();
        HashSet<string> seen = new(StringComparer.Ordinal);
        await foreach (ChildrenView view in context.Client.WatchChildrenAsync(path, cancellationToken))
        {
            if (view is not { Freshness: not Freshness.Suspended, Current: { } children })
                continue;

            IEnumerable<string> unseen = reader.Read(children.Names).Names.Where(name => !ContenderName.IsProtected(name) && seen.Add(name));
            await reader.CheckAsync([.. unseen], cancellationToken);
            ContenderPlace place = reader.Read(children.Names).Find(contender.Name, contender.Sequence, kind);
            int leavers = Math.Max(0, place.Ahead - rules.Places + 1);
            if (place.IsPresent && leavers != last)
                position.Report(last = leavers);
        }
    }

    /// <summary>
    /// Finds the position of a reader that has timed out behind other readers of its client. They wait for the same writers, so one check
    /// answers for all of them.
    /// </summary>
    private async Task<QueueView> ShareCheckAsync(
        Contender contender, LocalWaiter waiter, ContenderReader reader, CancellationToken cancellationToken)
    {
        LocalQueue queue = waiter.Queue;
        var own = new TaskCompletionSource<int?>(TaskCreationOptions.RunContinuationsAsynchronously);

        // The first check that this reader finds was sent before its timeout, and can miss a release.
        bool isRecent = false;
        while (MayBeBlocked())
        {
            Task<int?> check = queue.ShareCheck(own.Task);
            if (check == own.Task)
                break;
            if (await check.WaitAsync(cancellationToken) is not { } upTo)
                break;
            if (isRecent && queue.TryFindBlocker(waiter, Math.Min(upTo, contender.Sequence), out string? writer) && writer is not null)
                return new(new(IsPresent: true, Ahead: 1, writer), queue.First, ChangedBy: 0, ContenderName.IsProtected(writer) ? [] : [writer]);
            isRecent = true;
        }

        try
        {
            QueueView queueView = await CheckAsync(contender, waiter, reader, cancellationToken);
            own.SetResult(contender.Sequence);
            return queueView;
        }
        finally
        {
            own.TrySetResult(null);
        }

        bool MayBeBlocked() => !queue.TryFindBlocker(waiter, contender.Sequence, out string? blocker) || blocker is not null;
    }

    private async Task<QueueView> CheckAsync(Contender contender, LocalWaiter waiter, ContenderReader reader, CancellationToken cancellationToken)
    {
        try
        {
            if (kind.BlocksItself && await FindOwnBlockerAsync(waiter, cancellationToken) is { } ahead)
                return new(new(IsPresent: true, Ahead: 1, ahead.Path.Name), waiter.Queue.First, ChangedBy: 0, Unverified: []);

            // Many waiters can time out at once. Wait for a listing that is already in flight, so that they do not each request one.
            while (waiter.Queue.PendingListingFor(waiter) is { IsCompleted: false } pending)
                await pending.WaitAsync(cancellationToken);
            if (waiter.Queue.BlockersOf(waiter) is var (listing, blockers)
                && await ProbeAsync(contender, listing, blockers, reader, cancellationToken) is { } queueView)
            {
                return queueView;
            }
        }
        catch (AccessDeniedException)
        {
            // Fall back to a listing, which needs no permission on the contenders' znodes.
        }

        long stamp = waiter.Queue.BeginListing();
        try
        {
            return Read(await context.Client.GetChildrenAsync(path, cancellationToken), contender, reader, stamp);
        }
        finally
        {
            waiter.Queue.EndListing();
        }
    }

    /// <summary>Returns the client's first contender, if it is ahead of the waiter and the server confirms that it exists.</summary>
    private async ValueTask<Contender?> FindOwnBlockerAsync(LocalWaiter waiter, CancellationToken cancellationToken)
    {
        LocalWaiter? gone = null;
        while (waiter.Queue.Head is { } head && head != gone && head.Contender!.Sequence < waiter.Contender!.Sequence)
        {
            if (await head.ExistsAsync(context.Client).WaitAsync(cancellationToken))
                return head.Contender;
            gone = head;
        }

        return null;
    }

    /// <summary>Reads the blockers, which are given nearest first, and then the contender's own znode, in one round trip.</summary>
    /// <returns>The position, or null if a new listing is needed to determine it.</returns>
    private async Task<QueueView?> ProbeAsync(
        Contender contender, SharedListing listing, List<int> blockers, ContenderReader reader, CancellationToken cancellationToken)
    {
        LocalWaiter waiter = contender.Waiter!;
        if (blockers.Count == 0 && !kind.BlocksItself)
            waiter.Leave();

        var reads = new Task<ZnodeStat?>[blockers.Count + 1];
        for (int i = 0; i < blockers.Count; i++)
            reads[i] = context.Client.ExistsAsync(path / listing.NameAt(blockers[i]), cancellationToken).AsTask();
        reads[^1] = context.Client.ExistsAsync(contender.Path, cancellationToken).AsTask();
        ZnodeStat?[] stats = await Task.WhenAll(reads);

        string? nearest = null;
        bool needsListing = false;
        for (int i = 0; i < blockers.Count; i++)
        {
            string name = listing.NameAt(blockers[i]);
            if (stats[i] is { } stat && reader.IsContender(name, stat))
                nearest ??= name;
            else
                needsListing |= !waiter.Queue.TryRemove(listing, blockers[i]);
        }

        if (needsListing && nearest is null)
            return null;

        var place = new ContenderPlace(IsPresent: stats[^1]?.Czxid == contender.Czxid, Ahead: nearest is null ? 0 : 1, nearest);
        return new QueueView(place, waiter.Queue.First, ChangedBy: 0, Unverified: []);
    }
}
