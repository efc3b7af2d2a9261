using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>One consumer, which runs a handler for each item. An item that it does not complete is delayed, whatever the cause.</summary>
/// <param name="logger">The caller's logger, or null to use that of each item's client.</param>
/// <param name="time">The clock for the delays of items that the application implements.</param>
internal sealed class QueueProcessor(Func<IQueueItem, CancellationToken, Task> handler, ILogger? logger, TimeProvider time)
{
    // It flows through a decorator of the queue, which a parameter could not.
    private static readonly AsyncLocal<bool> Taking = new();

    /// <summary>Whether the caller is the stream of a processor, whose failed and crashed items must be delayed.</summary>
    public static bool IsTaking => Taking.Value;

    public async Task RunAsync(IDistributedQueue queue, CancellationToken stopping)
    {
        await LeaveContext.Now();
        Taking.Value = true;
        IAsyncEnumerable<IQueueItem> items = queue.TakeAsync(stopping)
            ?? throw new InvalidOperationException("The queue returned no stream. If it is a test double, make its TakeAsync return one.");
        await using var held = new HeldItems(time, ReleaseAsync);
        await foreach (IQueueItem item in items.WithCancellation(stopping))
        {
            Outcome outcome = await ProcessAsync(item, stopping);
            (item as QueueItem)?.Measure(outcome.Label);
            if (outcome.Kind is OutcomeKind.Completed or OutcomeKind.Stopped)
            {
                await ReleaseAsync(item);
            }
            else if (item is QueueItem ownItem)
            {
                Report(item, outcome, ownItem.Postpone(outcome.Kind == OutcomeKind.Lost ? null : outcome.Error));
                await ReleaseAsync(item);
            }
            else
            {
                Report(item, outcome, held.Hold(item));
            }

            stopping.ThrowIfCancellationRequested();
        }
    }

    private static async Task<Outcome> CompleteAsync(IQueueItem item, CancellationToken stopping)
    {
        try
        {
            return new(await item.CompleteAsync(stopping) ? OutcomeKind.Completed : OutcomeKind.Lost);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return new(OutcomeKind.Stopped);
        }
        catch (Exception e)
        {
            return new(OutcomeKind.NotCompleted, e);
        }
    }

    private async Task<Outcome> ProcessAsync(IQueueItem item, CancellationToken stopping)
    {
        // The handler may take items from another queue.
        Taking.Value = false;
        try
        {
            // On a mocked item, CreateLinkedTokenSource returns null, because mocking libraries override default interface methods.
            using CancellationTokenSource work = item.CreateLinkedTokenSource(stopping)
                ?? CancellationTokenSource.CreateLinkedTokenSource(stopping, item.HandleLostToken);
            work.Token.ThrowIfCancellationRequested();
            await handler(item, work.Token);
            if (item is QueueItem { HasEnded: true })
                return new(OutcomeKind.Completed);

            // A handler that sees its token canceled may return without having finished.
            work.Token.ThrowIfCancellationRequested();
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return new(OutcomeKind.Stopped);
        }
        catch (Exception e) when (item.HandleLostToken.IsCancellationRequested)
        {
            return new(OutcomeKind.Lost, e is OperationCanceledException ? null : e);
        }
        catch (Exception e)
        {
            return new(OutcomeKind.Failed, e);
        }

        return await CompleteAsync(item, stopping);
    }

    private void Report(IQueueItem item, Outcome outcome, TimeSpan delay)
    {
        ILogger log = LoggerOf(item);
        if (outcome is { Kind: OutcomeKind.Failed, Error: { } failure })
            log.QueueItemFailed(item.Path, delay, failure);
        else if (outcome is { Kind: OutcomeKind.NotCompleted, Error: { } rejection })
            log.QueueItemNotCompleted(item.Path, rejection);
        else
            log.QueueItemLost(item.Path, outcome.Error);
    }

    private async Task ReleaseAsync(IQueueItem item)
    {
        try
        {
            await item.DisposeAsync();
        }
        catch (Exception e)
        {
            LoggerOf(item).QueueItemNotReleased(item.Path, e);
        }
    }

    private ShieldedLogger LoggerOf(IQueueItem item) => new(logger ?? (item as QueueItem)?.Logger ?? new StandardErrorLogger());

    private readonly record struct Outcome(OutcomeKind Kind, Exception? Error = null)
    {
        public string Label => Kind switch
        {
            OutcomeKind.Completed => "succeeded",
            OutcomeKind.Stopped => "canceled",
            OutcomeKind.Lost => "lost",
            _ => "failed",
        };
    }

    private enum OutcomeKind
    {
        Completed,
        Stopped,
        Failed,
        Lost,
        NotCompleted,
    }
}
