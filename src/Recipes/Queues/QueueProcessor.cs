using System.Diagnostics;
using Coordination.Client;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <param name="Handler">Names the handler in the locks of its items, or is null.</param>
/// <param name="MaxAttempts">See <see cref="QueueWorkerOptions.MaxAttempts"/>.</param>
internal sealed record ConsumerSettings(string? Handler, int? MaxAttempts)
{
    public static readonly ConsumerSettings Default = new(Handler: null, MaxAttempts: null);
}

/// <summary>One consumer, which runs a handler for each item. An item that it does not complete is delayed, whatever the cause.</summary>
/// <param name="handler">Processes an item, and returns the delay if it is postponed.</param>
/// <param name="logger">The caller's logger, or null to use that of each item's client.</param>
/// <param name="time">The clock for the delays of items that the application implements.</param>
internal sealed class QueueProcessor(Func<IQueueItem, CancellationToken, Task<TimeSpan?>> handler, ILogger? logger, TimeProvider time)
{
    // It flows through a decorator of the queue, which a parameter could not.
    private static readonly AsyncLocal<ConsumerSettings?> Current = new();

    /// <summary>The settings of the processor whose stream the caller is, or null.</summary>
    public static ConsumerSettings? Taking => Current.Value;

    public ConsumerSettings Settings { get; init; } = ConsumerSettings.Default;

    /// <summary>Cancels the handler after a stop. Without it, the stop itself does.</summary>
    public CancellationToken? GraceEnded { get; init; }

    public static QueueProcessor Of(Func<IQueueItem, CancellationToken, Task> handler, ILogger? logger, TimeProvider time) => new(
        async (item, token) =>
        {
            await handler(item, token);
            return null;
        },
        logger,
        time);

    public async Task RunAsync(IDistributedQueue queue, CancellationToken stopping)
    {
        await LeaveContext.Now();
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        Current.Value = Settings;
        IAsyncEnumerable<IQueueItem> items = queue.TakeAsync(stopping)
            ?? throw new InvalidOperationException("The queue returned no stream. If it is a test double, make its TakeAsync return one.");
        await using var held = new HeldItems(time, ReleaseAsync);

        // The completion of an item and the claim of the next then share a round trip and an fsync. The servers keep their order.
        bool overlaps = queue is DistributedQueue { TakesInOrderOfPuts: true };
        Task finishing = Task.CompletedTask;
        try
        {
            await foreach (IQueueItem item in items.WithCancellation(stopping))
            {
                await finishing;
                (Outcome outcome, Activity? span) = await AttemptAsync(item, stopping);
                finishing = FinishAsync(item, outcome, span, held, stopping);
                if (!overlaps || outcome.Kind != OutcomeKind.Handled)
                    await finishing;
                stopping.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            await finishing;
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

    private async Task<(Outcome Outcome, Activity? Span)> AttemptAsync(IQueueItem item, CancellationToken stopping)
    {
        // The handler may take items from another queue.
        Current.Value = null;
        Activity? span = (item as QueueItem)?.StartSpan();
        return (stopping.IsCancellationRequested ? new(OutcomeKind.Stopped) : await ProcessAsync(item, GraceEnded ?? stopping), span);
    }

    private async Task FinishAsync(IQueueItem item, Outcome outcome, Activity? span, HeldItems held, CancellationToken stopping)
    {
        if (span is not null)
            Activity.Current = span;

        // The end of a grace period must not repeat an item that was finished in time.
        if (outcome.Kind == OutcomeKind.Handled)
            outcome = await CompleteAsync(item, GraceEnded is null ? stopping : CancellationToken.None);
        var own = item as QueueItem;
        own?.Measure(outcome.Label);
        if (outcome.Kind is OutcomeKind.Completed or OutcomeKind.Stopped)
        {
            await ReleaseAsync(item);
        }
        else if (own is null)
        {
            Report(item, outcome, held.Hold(item, outcome.Delay));
        }
        else
        {
            if (outcome.Delay is { } delay)
                own.Postpone(delay);
            else
                Report(item, outcome, own.Fail(outcome.Kind == OutcomeKind.Lost ? null : outcome.Error, outcome.Kind == OutcomeKind.Failed));
            await ReleaseAsync(item);
        }

        span?.SetTag("coordination.outcome", outcome.Label).SetTag("error.type", outcome.Error?.GetType().FullName)
            .SetStatus(outcome.Kind is OutcomeKind.Failed or OutcomeKind.Lost or OutcomeKind.NotCompleted ? ActivityStatusCode.Error : ActivityStatusCode.Unset);
        WorkSpans.Stop(span);
    }

    private async Task<Outcome> ProcessAsync(IQueueItem item, CancellationToken stopping)
    {
        try
        {
            // On a mocked item, CreateLinkedTokenSource returns null, because mocking libraries override default interface methods.
            using CancellationTokenSource work = item.CreateLinkedTokenSource(stopping)
                ?? CancellationTokenSource.CreateLinkedTokenSource(stopping, item.HandleLostToken);
            work.Token.ThrowIfCancellationRequested();
            if (await handler(item, work.Token) is { } delay)
                return new(OutcomeKind.Postponed, Delay: delay);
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

        return new(OutcomeKind.Handled);
    }

    private void Report(IQueueItem item, Outcome outcome, TimeSpan delay)
    {
        ILogger log = LoggerOf(item);
        if (outcome is { Kind: OutcomeKind.Failed, Error: { } failure })
            log.QueueItemFailed(item.Path, delay, failure);
        else if (outcome is { Kind: OutcomeKind.NotCompleted, Error: { } rejection })
            log.QueueItemNotCompleted(item.Path, rejection);
        else if (outcome.Kind != OutcomeKind.Postponed)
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

    private readonly record struct Outcome(OutcomeKind Kind, Exception? Error = null, TimeSpan? Delay = null)
    {
        public string Label => Kind switch
        {
            OutcomeKind.Completed => "succeeded",
            OutcomeKind.Stopped => "canceled",
            OutcomeKind.Lost => "lost",
            OutcomeKind.Postponed => "postponed",
            _ => "failed",
        };
    }

    private enum OutcomeKind
    {
        Handled,
        Completed,
        Stopped,
        Postponed,
        Failed,
        Lost,
        NotCompleted,
    }
}
