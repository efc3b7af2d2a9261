using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

internal sealed class QueueItem(
    RecipeContext context, ItemLock itemLock, Znode znode, IReadOnlyList<ReadOnlyMemory<byte>> elements, RetrySchedule retries) : IQueueItem
{
    /// <summary>The index of the item's deletion in the transaction, after the check of the lock.</summary>
    private const int DeleteIndex = 1;

    private static readonly CreateOptions Sequential = new() { Kind = CreateKind.PersistentSequential };

    private readonly long _takenAt = context.Time.GetTimestamp();
    private OutcomeUnknownException? _unknownOutcome;

    public ZnodePath Path => znode.Path;

    public ReadOnlyMemory<byte> Data => elements[0];

    public IReadOnlyList<ReadOnlyMemory<byte>> Elements => elements;

    public CancellationToken HandleLostToken => itemLock.LostToken;

    public ILogger Logger => context.Logger;

    /// <summary>Whether the item was completed or requeued.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Makes the stream that delivered the item skip it, and returns for how long. Call it before the item is disposed.</summary>
    public TimeSpan Postpone() => retries.Postpone(Path.Name, lasted: context.Time.GetElapsedTime(_takenAt));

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

    private CoordinationException Refused(ErrorCode error) => error == ErrorCode.NoAuth
        ? new AccessDeniedException(Path)
        : new CoordinationException(error, $"The server rejected completing or requeuing the item {Path}: {error}.", Path);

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
                IZnodeTransaction transaction = context.Client.BeginTransaction().Check(itemLock.Path, -1).Delete(Path);
                TransactionOutcome outcome = await more(transaction).CommitAsync(commit.Token);

                if (outcome.FailedIndex > DeleteIndex || (_unknownOutcome is null && outcome.Error is not (ErrorCode.Ok or ErrorCode.NoNode)))
                {
                    // An operation after the delete can fail only if the item still existed, so no earlier attempt succeeded either.
                    _unknownOutcome = null;
                    throw Refused(outcome.Error);
                }

                // Only the lock's owner deletes the item. If the lock exists and the item does not, an earlier attempt deleted it.
                bool isDeleted = outcome is { FailedIndex: DeleteIndex, Error: ErrorCode.NoNode };
                bool ended = outcome.Committed || (_unknownOutcome is not null && isDeleted);
                if (!ended && _unknownOutcome is not null)
                    break;

                HasEnded = ended;

                // Return the result without waiting for the release. DisposeAsync waits for it.
                _ = itemLock.ReleaseAsync();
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
