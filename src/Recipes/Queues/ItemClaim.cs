using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Locks and reads one item that a consumer has picked. It returns the entry to the backlog unless it delivers the item.</summary>
/// <param name="gate">Null if the consumer delays nothing.</param>
internal sealed class ItemClaim(RecipeContext context, QueueBacklog backlog, BacklogEntry entry, CrashGate? gate)
{
    private const int CheckIndex = 0;
    private const int LockIndex = 1;

    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral };
    private static readonly CreateOptions WithParents = new() { Kind = CreateKind.Ephemeral, CreateParents = true };

    private readonly ZnodePath _item = backlog.Layout.Items / entry.Name;
    private readonly ZnodePath _lock = backlog.Layout.Locks / entry.Name;
    private readonly ItemAttempt _attempt = new(context, backlog, entry, gate);
    private Task<Znode?>? _read;

    /// <summary>The servers' time when the lock was created, or null if the attempt was started with it.</summary>
    private DateTimeOffset? _lockedAt;

    /// <summary>Delays an item that this consumer has failed on, and returns the delay.</summary>
    public required Func<TimeSpan, TimeSpan> Postpone { get; init; }

    /// <returns>Null if the item is locked, gone, delayed or unreadable.</returns>
    public async Task<QueueItem?> TryTakeAsync(CancellationToken cancellationToken)
    {
        ItemLock? itemLock = null;
        try
        {
            itemLock = await ItemLock.TryTakeAsync(context, _lock, _attempt, mark => CreateLockAsync(mark, cancellationToken));
        }
        finally
        {
            if (itemLock is null)
                await (_read ?? Task.CompletedTask).ConfigureAwait(RetryRules.NoThrow);
        }

        if (itemLock is null)
            return null;

        QueueItem? item = null;
        try
        {
            item = await ReadAsync(itemLock, cancellationToken);
        }
        catch (UnreadableValueException e)
        {
            (entry.IsUnreadable, _attempt.Failure) = (true, e);
            context.Logger.UnreadableItem(_item, e.Message);
        }
        catch (AccessDeniedException e) when (gate is not null)
        {
            _attempt.Failure = e;
            context.Logger.QueueItemFailed(_item, Postpone(TimeSpan.Zero), e);
        }
        finally
        {
            if (item is null)
                _ = itemLock.ReleaseAsync();
            else
                itemLock.Deliver(item.Path, gate is null ? default : cancellationToken);
        }

        return item;
    }

    /// <returns>The session that owns the new lock, or null if none was created.</returns>
    private async Task<long?> CreateLockAsync(byte[] mark, CancellationToken cancellationToken)
    {
        if (_attempt.StartsWithLock)
        {
            // The read follows the transaction without waiting for it, so a healthy item is taken in one round trip.
            long session = context.Client.Session.Id;
            IZnodeTransaction transaction = context.Client.BeginTransaction().Check(_item, -1).Create(_lock, mark, Ephemeral);
            ValueTask<TransactionOutcome> commit = _attempt.StartWithAsync(transaction, cancellationToken);
            _read = context.Client.TryGetAsync(_item, cancellationToken).AsTask();
            TransactionOutcome outcome = await commit;
            if (outcome.Committed)
                return session;

            bool isGone = outcome is { FailedIndex: CheckIndex, Error: ErrorCode.NoNode };
            entry.MissedChange |= isGone;
            if (isGone || outcome is { FailedIndex: LockIndex, Error: ErrorCode.NodeExists })
                return null;
            await ((Task)_read).ConfigureAwait(RetryRules.NoThrow);
            _read = null;
        }

        // A parent is missing, the record must be read first, or something was refused. Separate steps handle each case.
        ZnodeStat stat = (await context.Client.CreateAsync(_lock, mark, WithParents, cancellationToken)).Stat;
        _lockedAt = DateTimeOffset.FromUnixTimeMilliseconds(stat.Ctime);
        return stat.EphemeralOwner;
    }

    private async Task<QueueItem?> ReadAsync(ItemLock itemLock, CancellationToken cancellationToken)
    {
        Znode? znode;
        try
        {
            znode = await (_read ?? context.Client.TryGetAsync(_item, cancellationToken).AsTask());
        }
        catch (AccessDeniedException) when (_lockedAt is { } now)
        {
            await _attempt.StartAsync(default, now, cancellationToken);
            throw;
        }

        entry.MissedChange |= znode is null;
        if (znode is null)
            return null;

        entry.Zxids = (znode.Stat.Czxid, znode.Stat.Mzxid);
        if (_lockedAt is { } lockedAt && !await _attempt.StartAsync(znode.Stat, lockedAt, cancellationToken))
            return null;
        return new(context, itemLock, znode, backlog.Layout.Kind == QueueKind.Simple ? [znode.Data] : QueueEnvelope.Unwrap(znode), Postpone);
    }
}
