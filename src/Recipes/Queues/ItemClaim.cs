using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Locks and reads one item that a consumer has picked. It returns the entry to the backlog unless it delivers the item.</summary>
internal sealed class ItemClaim(RecipeContext context, QueueBacklog backlog, ItemAttempt attempt)
{
    private const int CheckIndex = 0;
    private const int LockIndex = 1;

    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral };

    /// <summary>Curator's consumers create the lock path only at startup, so it must not be a container.</summary>
    private static readonly CreateOptions WithParents = new() { Kind = CreateKind.Ephemeral, PersistentParents = true };

    private readonly ZnodePath _item = attempt.ItemPath;
    private readonly ZnodePath _lock = backlog.Layout.Locks / attempt.ItemPath.Name;
    private Task<Znode?>? _read;

    /// <summary>The servers' time when the lock was created, or null if the attempt was started with it.</summary>
    private DateTimeOffset? _lockedAt;

    /// <summary>Whether another consumer was quicker.</summary>
    public bool IsLost { get; private set; }

    /// <returns>Null if the item is locked, gone, delayed or unreadable.</returns>
    public async Task<QueueItem?> TryTakeAsync(CancellationToken cancellationToken)
    {
        ItemLock? itemLock = null;
        try
        {
            itemLock = await ItemLock.TryTakeAsync(context, _lock, attempt, mark => CreateLockAsync(mark, cancellationToken));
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
            attempt.RejectAsUnreadable(e);
            context.Logger.UnreadableItem(_item, e.Message);
        }
        catch (AccessDeniedException e) when (attempt.DelaysItems)
        {
            context.Logger.QueueItemFailed(_item, attempt.Fail(e, isOfHandler: false, TimeSpan.Zero), e);
        }
        finally
        {
            if (item is null)
                _ = itemLock.ReleaseAsync();
            else
                itemLock.Deliver(item.Path, attempt.DelaysItems ? cancellationToken : default);
        }

        return item;
    }

    /// <returns>The session that owns the new lock, or null if none was created.</returns>
    private async Task<long?> CreateLockAsync(byte[] mark, CancellationToken cancellationToken)
    {
        if (attempt.StartsWithLock)
        {
            // The read follows the transaction without waiting for it, so a healthy item is taken in one round trip.
            long session = context.Client.Session.Id;
            IZnodeTransaction transaction = context.Client.BeginTransaction().Check(_item, -1).Create(_lock, mark, Ephemeral);
            ValueTask<TransactionOutcome> commit = attempt.StartWithAsync(transaction, cancellationToken);
            _read = context.Client.TryGetAsync(_item, cancellationToken).AsTask();
            TransactionOutcome outcome = await commit;
            if (outcome.Committed)
                return session;

            bool isGone = outcome is { FailedIndex: CheckIndex, Error: ErrorCode.NoNode };
            attempt.Result = new() { IsGone = isGone };
            IsLost = isGone || outcome is { FailedIndex: LockIndex, Error: ErrorCode.NodeExists };
            if (IsLost)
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
            await attempt.StartAsync(default, now, cancellationToken);
            throw;
        }

        attempt.Result = znode is null ? new() { IsGone = true } : new() { Zxids = (znode.Stat.Czxid, znode.Stat.Mzxid) };
        if (znode is null)
            return null;

        if (_lockedAt is { } lockedAt && !await attempt.StartAsync(znode.Stat, lockedAt, cancellationToken))
            return null;
        return new(context, itemLock, znode, backlog.Layout.Kind == QueueKind.Simple ? [znode.Data] : QueueEnvelope.Unwrap(znode));
    }
}
