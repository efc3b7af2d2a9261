using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One consumer's choice of its next item from the shared backlog.</summary>
/// <param name="delaysItems">Whether failed and crashed items wait and lose their order, as they do for <c>ProcessAsync</c>.</param>
internal sealed class QueueReader(RecipeContext context, QueueBacklog backlog, CrashGate gate, bool delaysItems) : IDisposable
{
    private readonly RetrySchedule _retries = new(context.Time);

    /// <summary>The crashed items that are due, but wait for the gate.</summary>
    private readonly HashSet<string> _atGate = new(StringComparer.Ordinal);
    private volatile bool _delaysItems = delaysItems;

    /// <summary>The latest and the last item of the current pass through the queue.</summary>
    private (BacklogEntry Latest, BacklogEntry Last)? _pass;

    /// <summary>The time until the first item is due.</summary>
    private TimeSpan _untilDue;

    /// <summary>Waits for an unlocked item and locks it.</summary>
    /// <param name="cancellationToken">Cancels the wait without leaving a lock behind.</param>
    /// <exception cref="ObjectDisposedException">The client is disposed.</exception>
    public async Task<QueueItem> NextAsync(CancellationToken cancellationToken)
    {
        await context.StandByUnderBuildToolAsync(cancellationToken);
        while (true)
        {
            try
            {
                (Task changed, long started) = (backlog.Changed, context.Time.GetTimestamp());
                if (await backlog.PickAsync(Pick, cancellationToken) is not { } entry)
                {
                    await WaitAsync(_atGate.Count > 0 ? Task.WhenAny(changed, gate.Free) : changed, started, cancellationToken);
                }
                else if (await TryTakeAsync(entry, cancellationToken) is { } item)
                {
                    _retries.Delivered();
                    return item;
                }
            }
            catch (Exception e) when (RetryRules.IsTransient(e) || RetryRules.IsWriteRejection(e))
            {
                context.Logger.WaitInterrupted(backlog.Layout.Items, e);
                await Task.Delay(RetryRules.IsWriteRejection(e) ? RetryRules.WriteRejectionDelay : RetryRules.RetryDelay, context.Time, cancellationToken);
            }
        }
    }

    public void Dispose() => backlog.Leave(_retries);

    private async Task<QueueItem?> TryTakeAsync(BacklogEntry entry, CancellationToken cancellationToken)
    {
        try
        {
            return await ClaimOf(entry).TryTakeAsync(cancellationToken);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.QuotaExceeded)
        {
            if (await backlog.TryDropRecordAsync(e, cancellationToken))
                return null;
            backlog.Refusals.LockRefused(e);
            await Task.Delay(RetryRules.WriteRejectionDelay, context.Time, cancellationToken);
            return null;
        }
    }

    private ItemClaim ClaimOf(BacklogEntry entry) => new(context, backlog, entry, _delaysItems ? gate : null)
    {
        Postpone = lasted =>
        {
            _delaysItems = true;
            TimeSpan delay = _retries.Postpone(entry.Name, lasted);
            backlog.Post(mirror =>
            {
                entry.HasFailed = true;
                if (mirror.Index.Find(entry.Name) == entry)
                    mirror.Index.Place(entry);
                else
                    _retries.Forget(entry.Name);
            });
            return delay;
        },
    };

    private BacklogEntry? Pick(QueueIndex index)
    {
        if (!_delaysItems)
            return IfDue(backlog.Layout.Kind is QueueKind.Priority or QueueKind.Delay ? index.FirstFree : NextOfPass(index));

        index.Subscribe(_retries);
        _retries.EndAttempt();
        if (gate.Free.IsCompleted)
        {
            foreach (string name in _atGate)
                _retries.Offer(name);
            _atGate.Clear();
        }

        return (_retries.GoesFirst ? NextRetry(index) : null) ?? IfDue(index.FirstUntried) ?? NextRetry(index);
    }

    /// <summary>Finishes a pass before it starts over, so that an item which is released again and again cannot block the others.</summary>
    private BacklogEntry? NextOfPass(QueueIndex index)
    {
        if (_pass is var (latest, last) && index.FreeBetween(latest, last) is { } next)
            _pass = (next, last);
        else
            _pass = (index.FirstFree, index.LastFree) is ({ } first, { } end) ? (first, end) : null;
        return _pass?.Latest;
    }

    private BacklogEntry? NextRetry(QueueIndex index)
    {
        while (_retries.TakeDue() is { } name)
        {
            if (index.Find(name) is not { } entry || !index.IsFree(entry))
                continue;

            long now = context.Time.GetTimestamp();
            TimeSpan wait = entry.NotBefore > now ? context.Time.GetElapsedTime(now, entry.NotBefore) : UntilDue(entry);
            if (wait > TimeSpan.Zero)
            {
                _retries.Defer(name, wait);
            }
            else if (entry.Record is { Data.Crashes: > 0 } && !gate.Free.IsCompleted)
            {
                _atGate.Add(name);
            }
            else
            {
                _retries.BeginRetry();
                return entry;
            }
        }

        return null;
    }

    private BacklogEntry? IfDue(BacklogEntry? entry)
    {
        _untilDue = entry is null ? QueueBacklog.ListingInterval : UntilDue(entry);
        return _untilDue == TimeSpan.Zero ? entry : null;
    }

    /// <summary>The result is capped, because a due time can be beyond the range of every time type.</summary>
    private TimeSpan UntilDue(BacklogEntry entry) => backlog.Layout.Kind != QueueKind.Delay ? TimeSpan.Zero : TimeSpan.FromMilliseconds(
        Math.Clamp((double)entry.DueAt - context.Time.GetUtcNow().ToUnixTimeMilliseconds(), 0, QueueBacklog.ListingInterval.TotalMilliseconds));

    private async Task WaitAsync(Task changed, long started, CancellationToken cancellationToken)
    {
        TimeSpan limit = _retries.UntilNext is { } retry && retry < _untilDue ? retry : _untilDue;
        using CancellationTokenSource timer = new(limit, context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);

        // The clock may have moved on before the timer was set.
        if (context.Time.GetElapsedTime(started) < limit)
            await changed.WaitAsync(either.Token).ConfigureAwait(RetryRules.NoThrow);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
