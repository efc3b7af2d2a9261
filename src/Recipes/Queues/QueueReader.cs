using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One consumer's cached list of a queue's items and locks, which it refreshes when the queue changes.</summary>
internal sealed class QueueReader : IDisposable
{
    private readonly RecipeContext _context;
    private readonly ZnodePath _path;
    private readonly ZnodePath _locks;
    private readonly QueueKind _kind;
    private readonly bool _skipsRefusedItems;
    private readonly RetrySchedule _retries;
    private readonly Channel<bool> _changes = SignalChannel.Create();
    private readonly IDisposable[] _subscriptions;
    private readonly HashSet<string> _unreadable = new(StringComparer.Ordinal);
    private readonly Queue<(string Name, long DueAt)> _known = new();
    private HashSet<string> _locked = [];
    private (string Name, long DueAt)[] _listing = [];
    private volatile bool _isListingStale = true;

    public QueueReader(RecipeContext context, ZnodePath path, ZnodePath locks, QueueKind kind, bool skipsRefusedItems)
    {
        _context = context;
        _path = path;
        _locks = locks;
        _kind = kind;
        _skipsRefusedItems = skipsRefusedItems;
        _retries = new(context.Time);
        _subscriptions = [Follow(path), Follow(locks)];
    }

    /// <summary>Receives the names in each new listing of the queue.</summary>
    public Action<IReadOnlyList<string>>? Listed { get; init; }

    /// <summary>Waits for an unlocked item and locks it.</summary>
    /// <param name="cancellationToken">Cancels the wait without leaving a lock behind.</param>
    /// <exception cref="ObjectDisposedException">The client is disposed.</exception>
    public async Task<QueueItem> NextAsync(CancellationToken cancellationToken)
    {
        await _context.StandByUnderBuildToolAsync(cancellationToken);
        while (true)
        {
            try
            {
                if (_known.Count == 0 || (_kind is QueueKind.Priority or QueueKind.Delay && _changes.Reader.TryPeek(out bool _)))
                    await ListAsync(cancellationToken);
                if (_retries.GoesFirst && await TakeRetryAsync(cancellationToken) is { } retry)
                    return retry;
                (QueueItem? item, TimeSpan? due) = await TakeFirstAsync(cancellationToken);
                item ??= await TakeRetryAsync(cancellationToken);
                if (item is not null)
                    return item;
                await WaitForChangeAsync(due, cancellationToken);
            }
            catch (Exception e) when (RetryRules.IsTransient(e) || RetryRules.IsWriteRejection(e))
            {
                // An item that could not be locked has left the cached list, and no watch event may follow. Force a new listing to find it.
                _known.Clear();
                _isListingStale = true;
                _context.Logger.WaitInterrupted(_path, e);
                await Task.Delay(RetryRules.IsWriteRejection(e) ? RetryRules.WriteRejectionDelay : RetryRules.RetryDelay, _context.Time, cancellationToken);
            }
        }
    }

    public void Dispose()
    {
        foreach (IDisposable subscription in _subscriptions)
            subscription.Dispose();
    }

    private IDisposable Follow(ZnodePath path) => _context.Client.ObserveChildren(path).Subscribe(
        _ =>
        {
            if (path == _path)
                _isListingStale = true;
            _changes.Writer.TryWrite(true);
        },
        error => _changes.Writer.TryComplete(error),
        () => _changes.Writer.TryComplete(new ObjectDisposedException(nameof(ICoordinationClient))));

    private async Task ListAsync(CancellationToken cancellationToken)
    {
        // Consume the change signal and clear the cache together. If the listing below fails, the empty cache forces another one.
        _changes.Reader.TryRead(out bool _);
        _known.Clear();

        // List the locks before the items. The lock list may then include finished items, but no available item is missed.
        _locked = new(await _context.Client.NamesAsync(_locks, cancellationToken), StringComparer.Ordinal);

        // A failed attempt changes only the locks. Listing the items after each one would cost the square of the number of failed items.
        if (_isListingStale || _retries.UntilNext is null)
        {
            _isListingStale = false;
            IReadOnlyList<string> names = await _context.Client.NamesAsync(_path, cancellationToken);
            _listing = [.. QueueItemName.InOrder(_kind, names)];
            _retries.KeepOnly(names);
            Listed?.Invoke(names);
        }

        foreach ((string Name, long DueAt) item in _listing)
            _known.Enqueue(item);
    }

    /// <summary>Tries only one due item, so that items which the server refuses to return cannot keep the others waiting.</summary>
    private async Task<QueueItem?> TakeRetryAsync(CancellationToken cancellationToken) =>
        _retries.TakeDue() is { } name ? await TryTakeAsync(name, cancellationToken) : null;

    private async Task<(QueueItem? Item, TimeSpan? Due)> TakeFirstAsync(CancellationToken cancellationToken)
    {
        while (_known.TryPeek(out (string Name, long DueAt) next))
        {
            long early = next.DueAt - _context.Time.GetUtcNow().ToUnixTimeMilliseconds();
            if (early > 0)
                return (null, TimeSpan.FromMilliseconds(early));

            _known.Dequeue();
            if (_locked.Contains(next.Name) || _unreadable.Contains(next.Name) || _retries.Contains(next.Name))
                continue;
            if (await TryTakeAsync(next.Name, cancellationToken) is { } item)
                return (item, null);
        }

        return (null, null);
    }

    private async Task<QueueItem?> TryTakeAsync(string name, CancellationToken cancellationToken)
    {
        if (await ItemLock.TryTakeAsync(_context, _locks / name, cancellationToken) is not { } itemLock)
            return null;

        QueueItem? item = null;
        try
        {
            if (await _context.Client.TryGetAsync(_path / name, cancellationToken) is { } znode)
                item = new(_context, itemLock, znode, _kind == QueueKind.Simple ? [znode.Data] : QueueEnvelope.Unwrap(znode), _retries);
            else
                _retries.Forget(name);
        }
        catch (UnreadableValueException e)
        {
            _unreadable.Add(name);
            _retries.Forget(name);
            _context.Logger.UnreadableItem(_path / name, e.Message);
        }
        catch (AccessDeniedException e) when (_skipsRefusedItems)
        {
            _context.Logger.QueueItemFailed(_path / name, _retries.Postpone(name, lasted: TimeSpan.Zero), e);
        }
        finally
        {
            if (item is null)
                _ = itemLock.ReleaseAsync();
            else
                itemLock.Loss.InRequest = LostHandleScope.Acquired(item.Path, item.HandleLostToken);
        }

        return item;
    }

    private async Task WaitForChangeAsync(TimeSpan? due, CancellationToken cancellationToken)
    {
        if (_retries.UntilNext is { } retry && (due is null || retry < due))
            due = retry;

        // Timers have a maximum duration, so cap the wait at one day. The only cost is an extra check of the queue.
        TimeSpan limit = due is { } wait ? (wait < TimeSpan.FromDays(1) ? wait : TimeSpan.FromDays(1)) : Timeout.InfiniteTimeSpan;
        using CancellationTokenSource timer = new(limit, _context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);

        // The clock may have moved on before the timer was set.
        if (_retries.UntilNext == TimeSpan.Zero)
            return;
        try
        {
            bool open = await _changes.Reader.WaitToReadAsync(either.Token);
            ObjectDisposedException.ThrowIf(!open, typeof(ICoordinationClient));
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // An item is due.
        }
    }
}
