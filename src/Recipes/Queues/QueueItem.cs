using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal sealed class QueueItem(RecipeContext context, ItemLock itemLock, Znode znode, IReadOnlyList<ReadOnlyMemory<byte>> elements) : IQueueItem
{
    // The indexes of the transaction's operations. A requeue comes last, after the deletions have made room in the quota.
    private const int ItemIndex = 0;
    private const int LockIndex = 1;
    private const int RecordIndex = 2;

    private static readonly CreateOptions Sequential = new() { Kind = CreateKind.PersistentSequential };

    private readonly long _takenAt = context.Time.GetTimestamp();
    private OutcomeUnknownException? _unknownOutcome;
    private bool _leavesRecord;
    private bool _leavesLock;

    public ZnodePath Path => znode.Path;

    public ReadOnlyMemory<byte> Data => elements[0];

    public IReadOnlyList<ReadOnlyMemory<byte>> Elements => elements;

    public CancellationToken HandleLostToken => itemLock.LostToken;

    public ILogger Logger => context.Logger;

    /// <summary>Whether the item was completed or requeued.</summary>
    public bool HasEnded { get; private set; }

    public int Attempt { get; } = itemLock.Attempt.Number;

    /// <summary>See <see cref="ItemAttempt.Fail"/>.</summary>
    public TimeSpan Fail(Exception? error, bool isOfHandler) => itemLock.Attempt.Fail(error, isOfHandler, context.Time.GetElapsedTime(_takenAt));

    public void Postpone(TimeSpan delay) => itemLock.Attempt.Postpone(delay, context.Time.GetElapsedTime(_takenAt));

    public Activity? StartSpan() => WorkSpans.Start(context, "coordination.queue.process", ActivityKind.Consumer)?
        .SetTag("coordination.queue.name", Path.Parent.Name)
        .SetTag("coordination.queue.attempt", Attempt)
        .SetTag("coordination.path", Path.Value);

    public void Measure(string outcome) => context.Metrics.QueueItemProcessed(Path.Parent, outcome, context.Time.GetElapsedTime(_takenAt));

    public CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        new LinkedSource([itemLock.Loss], cancellationToken);

    public ValueTask<bool> CompleteAsync(CancellationToken cancellationToken = default) => EndAsync(static t => t, cancellationToken);

    public ValueTask<bool> RequeueAsync(CancellationToken cancellationToken = default)
    {
        ZnodePath again = Path.Parent / QueueItemName.WithoutSequence(Path.Name);
        return EndAsync(transaction => transaction.Create(again, znode.Data, Sequential), cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        if (HandleLostToken.IsCancellationRequested && !HasEnded)
            LostHandleScope.RecordLoss(itemLock.Loss.InRequest);
        else
            itemLock.Loss.InRequest?.Forget();
        await LeaveContext.Now();
        await context.Cleanups.WaitAsync(itemLock.ReleaseAsync());
    }

    /// <summary>Deletes the item with its lock and its record, unless one of those two has to be left.</summary>
    private async ValueTask<TransactionOutcome> CommitAsync(Func<IZnodeTransaction, IZnodeTransaction> more, CancellationToken cancellationToken)
    {
        while (true)
        {
            bool deletesRecord = itemLock.Attempt.HasRecord && !_leavesRecord;
            IZnodeTransaction transaction = context.Client.BeginTransaction().Delete(Path);
            transaction = _leavesLock ? transaction.Check(itemLock.Path, -1) : transaction.Delete(itemLock.Path);
            transaction = deletesRecord ? transaction.Delete(itemLock.Attempt.RecordPath) : transaction;
            bool wasUnknown = itemLock.MayBeDeleted;
            itemLock.MayBeDeleted = true;
            TransactionOutcome outcome = await more(transaction).TryCommitAsync(cancellationToken);
            itemLock.MayBeDeleted = wasUnknown || outcome.Committed || outcome is { FailedIndex: LockIndex, Error: ErrorCode.NoNode };
            if (outcome is { FailedIndex: LockIndex, Error: ErrorCode.NoAuth } && !_leavesLock)
            {
                _leavesLock = true;
                continue;
            }

            if (outcome.FailedIndex != RecordIndex || !deletesRecord)
                return outcome;
            _leavesRecord = true;
            if (outcome.Error != ErrorCode.NoNode)
                itemLock.Attempt.RecordRefused(AttemptRecord.Refusal(outcome.Error, itemLock.Attempt.RecordPath));
        }
    }

    /// <summary>Deletes the item if it is still locked. <paramref name="more"/> adds operations to the same transaction.</summary>
    private async ValueTask<bool> EndAsync(Func<IZnodeTransaction, IZnodeTransaction> more, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        while (!HandleLostToken.IsCancellationRequested && !itemLock.IsReleased)
        {
            // The next consumer reuses the lock's name, so a request that waits for a connection must not be sent in a later session.
            using var commit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            using IDisposable underThisSession = itemLock.CancelWhenLost(commit);
            try
            {
                TransactionOutcome outcome = await CommitAsync(more, commit.Token);
                if (outcome.FailedIndex > LockIndex || (_unknownOutcome is null && outcome.Error is not (ErrorCode.Ok or ErrorCode.NoNode)))
                {
                    // An operation after the deletions can fail only if the item still existed, so no earlier attempt succeeded either.
                    _unknownOutcome = null;
                    throw AttemptRecord.Refusal(outcome.Error, Path);
                }

                // Only the lock's owner deletes the item. If it is gone while the session lasts, an earlier attempt deleted it.
                bool isDeleted = outcome is { FailedIndex: ItemIndex, Error: ErrorCode.NoNode };
                bool ended = outcome.Committed || (_unknownOutcome is not null && isDeleted);
                if (!ended && _unknownOutcome is not null)
                    break;

                HasEnded = ended;

                // Return the result without waiting for the release. DisposeAsync waits for it.
                _ = itemLock.ReleaseAsync(isDeleted: outcome.Committed && !_leavesLock);
                return ended;
            }
            catch (OutcomeUnknownException e)
            {
                // Retrying is safe, because at most one attempt can succeed.
                _unknownOutcome = e;
            }
            catch (OperationCanceledException e)
            {
                cancellationToken.ThrowIfCancellationRequested();
                _unknownOutcome = new("The session ended before the server responded.", Path, e);
                break;
            }
            catch (Exception e) when (_unknownOutcome is not null && (RetryRules.IsUnavailable(e) || RetryRules.IsWriteRejection(e)))
            {
                // This attempt had no effect, but an earlier one may have succeeded.
                break;
            }
        }

        if (_unknownOutcome is not null)
            throw new OutcomeUnknownException(
                $"The connection or session was lost, so it is unknown whether the item {Path} was completed or requeued. "
                + "Repeat the call while the item is still locked to find out.", Path, _unknownOutcome);
        _ = itemLock.ReleaseAsync();
        return false;
    }
}
