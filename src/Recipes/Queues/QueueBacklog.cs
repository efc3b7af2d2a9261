using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The view of a queue that all consumers of one client share, so that they watch it once and never compete for an item. It has no loop of
/// its own: a consumer that is free refreshes it and picks an item. It lives until its last consumer leaves.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Leave disposes the watches.")]
internal sealed class QueueBacklog
{
    /// <summary>How often the queue is listed again. Servers withhold the events of znodes that the client may not read.</summary>
    public static readonly TimeSpan ListingInterval = TimeSpan.FromMinutes(5);

    private readonly RecipeContext _context;
    private readonly QueueChanges _changes;
    private readonly ConsumerKindNote _kindNote;
    private readonly SemaphoreSlim _turn = new(1);

    // Changes from outside a turn. They wait for the next refresh, so that none overlaps with a read of the same item.
    private readonly ConcurrentQueue<Action<QueueMirror>> _posted = new();
    private QueueMirror? _mirror;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _consumers;
    private long _refreshesStarted;
    private long _latestRefresh;
    private long _listedAt;

    private QueueBacklog(RecipeContext context, QueueLayout layout, Action<IReadOnlyList<string>, bool> seen)
    {
        (_context, Layout) = (context, layout);
        _changes = new(context.Client, layout, Signal);
        (Retries, _kindNote) = (new(context.Time), new(context.Client, layout));
        _mirror = new(context, layout, Retries, seen + ((names, _) => _kindNote.See(names)));
        Refusals = new(context, layout);
    }

    public QueueLayout Layout { get; }

    public QueueRefusals Refusals { get; }

    public RetrySchedule Retries { get; }

    /// <summary>Completes at the next change. Read it before <see cref="PickAsync"/>, so that no change is missed.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    /// <param name="seen">See <see cref="QueueMirror"/>. Only that of the first consumer is used.</param>
    public static QueueBacklog Join(RecipeContext context, QueueLayout layout, Action<IReadOnlyList<string>, bool> seen)
    {
        Table open = PerClient<Table>.Of(context);
        lock (open)
        {
            if (!open.TryGetValue((layout, context.Time), out QueueBacklog? backlog))
                open[(layout, context.Time)] = backlog = new(context, layout, seen);
            backlog._consumers++;
            return backlog;
        }
    }

    public void Leave()
    {
        Table open = PerClient<Table>.Of(_context);
        lock (open)
        {
            if (--_consumers > 0)
                return;
            open.Remove((Layout, _context.Time));
        }

        // An item that the application keeps must not keep the whole index.
        _mirror = null;
        _changes.Dispose();
        _kindNote.Dispose();
        RecipeMetrics.RemoveQueueDepth(Layout.Items);
    }

    /// <summary>Refreshes the view, and reserves the entry that <paramref name="pick"/> returns until <see cref="Return"/>.</summary>
    public async Task<BacklogEntry?> PickAsync(Func<QueueIndex, BacklogEntry?> pick, CancellationToken cancellationToken)
    {
        long arrival = Interlocked.Read(ref _refreshesStarted);
        await _turn.WaitAsync(cancellationToken);
        try
        {
            // One refresh serves all consumers that were waiting when it started.
            QueueMirror mirror = _mirror ?? throw new ObjectDisposedException(nameof(IDistributedQueue));
            if (_latestRefresh <= arrival)
                await RefreshAsync(mirror, cancellationToken);
            if (pick(mirror.Index) is not { } entry)
                return null;
            entry.Reserve();
            mirror.Index.Place(entry);
            return entry;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>
    /// Deletes the record with the fewest crashes, so that records cannot fill a quota and leave no room for a lock. A record that delays its
    /// item is kept, because that item would crash more processes. The records of parked items go last.
    /// </summary>
    /// <returns>False if no record could be deleted.</returns>
    public async Task<bool> TryDropRecordAsync(Exception refusal, CancellationToken cancellationToken)
    {
        BacklogEntry? entry = await PickAsync(
            static index => index.Entries.Where(entry => entry.Record?.Data.AfterCrash() is { IsDelayed: false } && index.IsIdle(entry))
                .MinBy(static entry => (entry.IsParked, entry.Record?.Data.AfterCrash().Crashes)),
            cancellationToken);
        if (entry?.Record is not { } record)
            return false;

        try
        {
            Refusals.RecordRefused(refusal);
            IZnodeTransaction delete = _context.Client.BeginTransaction().Delete(AttemptRecord.PathOf(Layout.Items / entry.Name), record.Version);
            return (await delete.TryCommitAsync(cancellationToken)).Error is ErrorCode.Ok or ErrorCode.NoNode or ErrorCode.BadVersion;
        }
        finally
        {
            Return(entry, new());
        }
    }

    public void Return(BacklogEntry entry, ClaimResult result)
    {
        _posted.Enqueue(mirror => mirror.Return(entry, result, _changes.IsExact));
        Signal();
    }

    /// <summary>Leaves an item to <see cref="Retries"/> from now on.</summary>
    public void Postpone(BacklogEntry entry)
    {
        _posted.Enqueue(mirror =>
        {
            entry.Postpone();
            if (mirror.Index.Find(entry.Name) == entry)
                mirror.Index.Place(entry);
            else
                Retries.Forget(entry.Name);
        });
        Signal();
    }

    private void Signal() => Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private async Task RefreshAsync(QueueMirror mirror, CancellationToken cancellationToken)
    {
        // After a failed refresh, the index is incomplete until another one succeeds.
        _latestRefresh = 0;
        long refresh = Interlocked.Increment(ref _refreshesStarted);

        // The events of an attempt precede its return. Noted in that order, those of a completed item cost no request.
        int posted = _posted.Count;
        IReadOnlyCollection<ZnodePath>? paths = await _changes.TakeAsync(cancellationToken);
        bool listsAll = paths is null || _context.Time.GetElapsedTime(_listedAt) >= ListingInterval;
        if (listsAll)
            _listedAt = _context.Time.GetTimestamp();
        mirror.Note(listsAll ? null : paths);
        while (posted-- > 0 && _posted.TryDequeue(out Action<QueueMirror>? change))
            change(mirror);

        await mirror.RefreshAsync(cancellationToken);
        _latestRefresh = refresh;
        RecipeMetrics.SetQueueDepth(Layout.Items, mirror.Index.Entries.Count);
        if (listsAll)
            Signal();
    }

    private sealed class Table : Dictionary<(QueueLayout, TimeProvider), QueueBacklog>;
}
