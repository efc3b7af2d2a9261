using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One consumer's choice of its next item from the shared backlog.</summary>
/// <param name="processor">Null unless the consumer is a processor, whose failed and crashed items wait and lose their order.</param>
internal sealed class QueueReader(RecipeContext context, QueueBacklog backlog, CrashGate gate, ConsumerSettings? processor) : IDisposable
{
    private readonly RetrySchedule _retries = backlog.Retries;
    private readonly RetryShare _share = new(context.Time);
    private readonly ClaimBackoff _backoff = new();
    private volatile bool _delaysItems = processor is not null;

    /// <summary>Whether other items were free when the latest one was picked.</summary>
    private bool _hasBacklog;

    /// <summary>The latest and the last item of the current pass through the queue.</summary>
    private (BacklogEntry Latest, BacklogEntry Last)? _pass;

    /// <summary>The time until the first item is due.</summary>
    private TimeSpan _untilDue;

    /// <summary>Waits for an unlocked item and locks it.</summary>
    /// <param name="cancellationToken">Cancels the wait without leaving a lock behind.</param>
    /// <exception cref="ObjectDisposedException">The client is disposed.</exception>
    public async Task<QueueItem> NextAsync(CancellationToken cancellationToken)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        await context.StandByUnderBuildToolAsync(cancellationToken);
        while (true)
        {
            try
            {
                (Task changed, long started) = (backlog.Changed, context.Time.GetTimestamp());
                if (await backlog.PickAsync(Pick, cancellationToken) is not { } entry)
                {
                    _backoff.Reset();
                    await WaitAsync(_delaysItems && _retries.WaitsAtGate ? Task.WhenAny(changed, gate.Free) : changed, started, cancellationToken);
                }
                else if (await TryTakeAsync(entry, cancellationToken) is { } item)
                {
                    _backoff.Won();
                    _share.Delivered();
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

    public void Dispose() => backlog.Leave();

    private async Task<QueueItem?> TryTakeAsync(BacklogEntry entry, CancellationToken cancellationToken)
    {
        try
        {
            long started = context.Time.GetTimestamp();
            ItemClaim claim = new(context, backlog, AttemptAt(entry));
            QueueItem? item = await claim.TryTakeAsync(cancellationToken);
            if (claim.IsLost && _hasBacklog)
                await Task.Delay(_backoff.Lost(context.Time.GetElapsedTime(started)), context.Time, cancellationToken);
            return item;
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

    private ItemAttempt AttemptAt(BacklogEntry entry) => new(context, backlog, entry, _delaysItems ? gate : null)
    {
        Settings = processor ?? ConsumerSettings.Default,
        IsOverdue = UntilOverdue(entry) <= TimeSpan.Zero,
        Postponed = lasted =>
        {
            _delaysItems = true;
            _share.PutOthersFirst(lasted);
        },
    };

    private BacklogEntry? Pick(QueueIndex index)
    {
        _hasBacklog = index.Free.Count > 1;
        if (!_delaysItems)
            return IfDue(backlog.Layout.Kind is QueueKind.Priority or QueueKind.Delay ? index.FirstFree : NextOfPass(index));

        _share.EndAttempt();
        if (gate.Free.IsCompleted)
            _retries.OpenGate();
        return (_share.RetryGoesFirst ? NextRetry(index) : null) ?? IfDue(index.FirstUntried) ?? NextRetry(index);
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
            bool isAtGate = wait <= TimeSpan.Zero && entry.Record is { Data.Crashes: > 0 } && !gate.Free.IsCompleted;
            if (isAtGate)
            {
                entry.WaitAtGate(now);
                wait = entry.Record!.Data.Crashes == 1 ? new(Math.Min(UntilOverdue(entry).Ticks, gate.UntilNextTurn.Ticks)) : QueueBacklog.ListingInterval;
            }

            if (wait <= TimeSpan.Zero)
            {
                _share.BeginRetry();
                return entry;
            }

            _retries.Defer(name, wait, isAtGate);
        }

        return null;
    }

    private TimeSpan UntilOverdue(BacklogEntry entry) => CrashGate.MaxWait - (entry.AtGateSince is { } since ? context.Time.GetElapsedTime(since) : default);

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
        TimeSpan limit = _delaysItems && _retries.UntilNext is { } retry && retry < _untilDue ? retry : _untilDue;
        using CancellationTokenSource timer = new(limit, context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);

        // The clock may have moved on before the timer was set.
        if (context.Time.GetElapsedTime(started) < limit)
            await changed.WaitAsync(either.Token).ConfigureAwait(RetryRules.NoThrow);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
