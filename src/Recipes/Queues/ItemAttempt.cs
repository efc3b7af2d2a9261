using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal sealed record StoredAttempts(AttemptRecord Data, int Version)
{
    /// <summary>Data that is not a record counts as an empty one, and is overwritten.</summary>
    public static StoredAttempts? Of(Znode? znode) => znode is null ? null : new(AttemptRecord.Read(znode.Data.Span) ?? new(), znode.Stat.Version);
}

/// <summary>One attempt at an item: its part of the <see cref="AttemptRecord"/>, and its reservation in the backlog.</summary>
/// <param name="gate">Null if the consumer delays nothing.</param>
internal sealed class ItemAttempt(RecipeContext context, QueueBacklog backlog, BacklogEntry entry, CrashGate? gate)
{
    /// <summary>The longest time for which a consumer trusts a crash delay. A withdrawn crash shortens it.</summary>
    private static readonly TimeSpan Recheck = TimeSpan.FromMinutes(1);

    private static readonly CreateOptions Container = new() { Kind = CreateKind.Container };

    private readonly string _id = Guid.NewGuid().ToString("N");
    private readonly long _stamp = backlog.Retries.NextStamp();
    private readonly long _began = context.Time.GetTimestamp();
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _returned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile StoredAttempts? _stored = entry.Record;
    private volatile Trace _trace;
    private volatile bool _isShared;
    private volatile AttemptFailure? _failure;
    private Task? _end;

    /// <summary>Whether the record names this attempt.</summary>
    private enum Trace
    {
        None,
        Unknown,
        Stored,
    }

    public ZnodePath ItemPath { get; } = backlog.Layout.Items / entry.Name;

    public ZnodePath RecordPath => AttemptRecord.PathOf(ItemPath);

    public required ConsumerSettings Settings { get; init; }

    /// <summary>Whether the item has waited for the gate as long as it may.</summary>
    public required bool IsOverdue { get; init; }

    /// <summary>Is told how long the attempt lasted, if the item is left for later.</summary>
    public required Action<TimeSpan> Postponed { get; init; }

    /// <summary>What the backlog learns when the item is returned.</summary>
    public ClaimResult Result { get; set; } = new();

    public bool DelaysItems => gate is not null;

    public bool HasRecord => _stored is not null;

    public int Number => (_stored?.Data.Attempts ?? 0) + 1;

    public TimeSpan Age => context.Time.GetElapsedTime(_began);

    public Task Returned => _returned.Task;

    /// <summary>Whether nothing is known that must be weighed before the attempt starts.</summary>
    public bool StartsWithLock => !backlog.Refusals.SkipsRecords && _stored is null or { Data: { Running: null, Crashes: 0 } };

    /// <summary>Commits the lock's transaction, with the start of the attempt as its last operation.</summary>
    public ValueTask<TransactionOutcome> StartWithAsync(IZnodeTransaction transaction, CancellationToken cancellationToken) =>
        WriteAsync(transaction, Started(_stored?.Data ?? new()), cancellationToken);

    /// <summary>Counts an earlier attempt that has crashed, and starts this one unless the item must wait. The item must be locked.</summary>
    /// <param name="item">The item's stat, or the default value if the client may not read it.</param>
    /// <param name="now">The servers' time.</param>
    /// <returns>False if the item must wait for its delay or for the gate.</returns>
    public async Task<bool> StartAsync(ZnodeStat item, DateTimeOffset now, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                Znode? znode = await context.Client.TryGetAsync(RecordPath, cancellationToken);
                if (znode is not null && AttemptRecord.IsStale(znode.Stat, item))
                {
                    await context.Client.DeleteAsync(RecordPath, cancellationToken: cancellationToken);
                    znode = null;
                }

                _stored = StoredAttempts.Of(znode);
                if (await TryStartAsync(znode?.Stat ?? default, now, cancellationToken) is { } hasStarted)
                    return hasStarted;
            }
        }
        catch (CoordinationException e) when (!RetryRules.IsTransient(e) && !RetryRules.IsWriteRejection(e))
        {
            RecordRefused(e);
            return true;
        }
    }

    /// <summary>Makes this client's consumers skip the item, and returns for how long. Call it before the attempt ends.</summary>
    /// <param name="error">The cause for the item's record, or null if it is not the item's fault.</param>
    /// <param name="isOfHandler">Whether the failure counts toward <see cref="ConsumerSettings.MaxAttempts"/>.</param>
    public TimeSpan Fail(Exception? error, bool isOfHandler, TimeSpan lasted)
    {
        (TimeSpan delay, bool haveOthersSucceeded) = backlog.Retries.Fail(entry.Name);

        // Without a success, the fault may be this instance's, which would park the whole backlog.
        _failure = error is null ? null : new(error.GetType().FullName, isOfHandler, haveOthersSucceeded ? Settings.MaxAttempts : null);
        Leave(lasted);
        return delay;
    }

    /// <summary>Makes this client's consumers skip the item without a failure.</summary>
    public void Postpone(TimeSpan delay, TimeSpan lasted)
    {
        backlog.Retries.Defer(entry.Name, delay);
        Leave(lasted);
    }

    public void RejectAsUnreadable(Exception error) => (Result, _failure) = (Result with { IsUnreadable = true }, new(error.GetType().FullName));

    /// <summary>Records that this process has outlived the attempt. Never throws, and only the first call writes.</summary>
    /// <returns>A task that also completes when the servers reject writes. The retries then continue in the background.</returns>
    public async Task EndAsync()
    {
        await LeaveContext.Now();
        lock (_lock)
            _end ??= _trace == Trace.None ? Task.CompletedTask : ItemLock.CleanUpAsync(context, RecordPath, TryEndAsync);
        await _end;
    }

    /// <summary>Returns the item only after the end is recorded, so that this client never counts its own attempt as a crash.</summary>
    public async Task EndAndReturnAsync()
    {
        await EndAsync();
        Return();
    }

    /// <summary>Lets the client's other consumers have the item. Only the first call counts.</summary>
    public void Return(bool isCompleted = false)
    {
        if (isCompleted)
        {
            _trace = Trace.None;
            backlog.Retries.Succeed(_stamp);
        }

        if (_returned.TrySetResult())
            backlog.Return(entry, Result with { Record = _stored, IsCompleted = isCompleted });
    }

    public void RecordRefused(Exception refusal) => backlog.Refusals.RecordRefused(refusal);

    private void Leave(TimeSpan lasted)
    {
        Postponed(lasted);
        backlog.Postpone(entry);
    }

    /// <summary>Passes the gate, and marks every attempt that does not have it alone.</summary>
    private async Task<bool> TryEnterAsync(CrashGate crashGate, AttemptRecord record, CancellationToken cancellationToken)
    {
        if (crashGate.TryEnter(this, mayOvertake: record.Crashes == 1, isUrgent: record.RetryNow || (record.Crashes == 1 && IsOverdue)) is not { } others)
            return false;

        _isShared |= others.Length > 0;
        Task marking = Task.WhenAll(others.Where(static other => !other._isShared).Select(other => other.ShareAsync(cancellationToken)));
        await marking.ConfigureAwait(RetryRules.NoThrow);
        return true;
    }

    private Task<bool> ShareAsync(CancellationToken cancellationToken)
    {
        _isShared = true;
        return AttemptRecord.UpdateAsync(context.Client, ItemPath, record => record.Running == _id ? record with { IsShared = true } : null, cancellationToken);
    }

    private AttemptRecord Started(AttemptRecord record) =>
        record with { Running = _id, IsShared = _isShared, IsDelayed = false, RetryNow = false, LockPath = backlog.Layout.CustomLocks };

    /// <returns>Null if another client has changed the record, or the server has just deleted its empty parent.</returns>
    private async Task<bool?> TryStartAsync(ZnodeStat stat, DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (_stored is null && backlog.Refusals.SkipsRecords)
            return true;

        AttemptRecord record = _stored?.Data ?? new();
        if (record.IsParked)
            return false;

        bool hasCrashed = record.Running is not null;
        record = record.AfterCrash();
        TimeSpan wait = gate is null || !record.IsDelayed ? TimeSpan.Zero : hasCrashed ? record.CrashDelay : record.DelayedUntil(stat) - now ?? default;
        if (wait > TimeSpan.Zero)
            Result = Result with { NotBefore = context.Time.GetTimestamp() + (long)((wait < Recheck ? wait : Recheck).TotalSeconds * context.Time.TimestampFrequency) };

        // An operator's request passes a taken gate, because the handler that has the gate may hang.
        bool starts = wait <= TimeSpan.Zero && (record.Crashes == 0 || gate is null || await TryEnterAsync(gate, record, cancellationToken));
        if (!starts && !hasCrashed)
            return false;

        AttemptRecord next = starts ? Started(record) : record;
        bool isNew = _stored is null;
        IZnodeTransaction transaction = context.Client.BeginTransaction();
        TransactionOutcome outcome =
            await WriteAsync(isNew ? transaction.Create(RecordPath.Parent, default, Container) : transaction, next, cancellationToken);
        bool existed = !isNew || outcome.Error == ErrorCode.NodeExists;
        if (isNew && outcome.FailedIndex == 0)
            outcome = await WriteAsync(context.Client.BeginTransaction(), next, cancellationToken);
        if (!outcome.Committed)
            return existed && outcome.Error is ErrorCode.BadVersion or ErrorCode.NoNode ? null : throw AttemptRecord.Refusal(outcome.Error, RecordPath);

        if (hasCrashed)
        {
            context.Logger.QueueItemCrashed(ItemPath, record.Crashes, wait);
            context.Metrics.QueueItemCrashed(backlog.Layout.Items);
        }

        return starts;
    }

    /// <summary>Adds the write of the record to a transaction, and commits it. Null deletes the record.</summary>
    private async ValueTask<TransactionOutcome> WriteAsync(IZnodeTransaction transaction, AttemptRecord? next, CancellationToken cancellationToken)
    {
        (StoredAttempts? stored, Trace before) = (_stored, _trace);
        transaction = next is null ? transaction.Delete(RecordPath, stored?.Version)
            : stored is null ? transaction.Create(RecordPath, next.ToBytes())
            : transaction.Set(RecordPath, next.ToBytes(), stored.Version);
        _trace = Trace.Unknown;
        TransactionOutcome outcome = await transaction.TryCommitAsync(cancellationToken);
        if (outcome.Committed)
            _stored = next is null ? null : new(next, stored is null ? 0 : unchecked(stored.Version + 1));
        _trace = !outcome.Committed ? before : string.Equals(next?.Running, _id, StringComparison.Ordinal) ? Trace.Stored : Trace.None;
        return outcome;
    }

    private async Task TryEndAsync()
    {
        while (_trace != Trace.None)
        {
            if (_trace == Trace.Unknown)
            {
                await context.Client.SyncAsync(RecordPath, CancellationToken.None);
                _stored = StoredAttempts.Of(await context.Client.TryGetAsync(RecordPath, CancellationToken.None));
            }

            if (_stored?.Data.AfterEnd(_id, _failure) is not { } ended)
                return;
            bool isEmpty = ended is { Attempts: 0, Running: null };
            TransactionOutcome outcome = await WriteAsync(context.Client.BeginTransaction(), isEmpty ? null : ended, CancellationToken.None);

            // A record that still names this attempt would count as a crash. If one way to change it is refused, try the other.
            if (outcome.Error is not (ErrorCode.Ok or ErrorCode.BadVersion or ErrorCode.NoNode))
            {
                RecordRefused(AttemptRecord.Refusal(outcome.Error, RecordPath));
                outcome = await WriteAsync(context.Client.BeginTransaction(), isEmpty ? ended : null, CancellationToken.None);
            }

            if (outcome.Committed && _stored is { Data.IsParked: true } && _failure is not null)
                context.Logger.QueueItemParked(ItemPath, ended.HandlerFailures);
            _trace = outcome.Error is ErrorCode.BadVersion ? Trace.Unknown : Trace.None;
        }
    }
}
