using System.Collections.Concurrent;
using System.Text;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A call of <c>ProcessAsync</c> with its own log and clock. By default, it fails on items whose text starts with "bad".</summary>
internal sealed class QueueConsumer(ICoordinationClient client, QueueKind kind = QueueKind.Fifo) : IAsyncDisposable
{
    public const string Path = "/queues/work";
    public const string Locks = Path + "-locks";
    public const string Records = Path + "-attempts";

    private readonly CancellationTokenSource _stop = new();
    private readonly FakeLogger _logger = new();

    public ObservedTimeProvider Time { get; init; } = new();

    /// <summary>Consumers with the same gate count as one process.</summary>
    public CrashGate Gate { get; init; } = new();

    public ConcurrentQueue<string> Attempts { get; } = new();

    public Task Running { get; private set; } = Task.CompletedTask;

    public Func<IQueueItem, CancellationToken, Task> Handler { get; set; } = FailIfBadAsync;

    public int[] Events => [.. _logger.Collector.GetSnapshot().Select(static record => record.Id.Id).Where(static id => id >= 3420)];

    public FakeLogRecord LatestRecord => _logger.LatestRecord;

    public static string TextOf(IQueueItem item) => Encoding.UTF8.GetString(item.Data.Span);

    public static Task FailIfBadAsync(IQueueItem item, CancellationToken cancellationToken) =>
        TextOf(item).StartsWith("bad", StringComparison.Ordinal) ? throw new FormatException("The item is bad.") : Task.CompletedTask;

    /// <summary>Adds items that are delivered in the given order.</summary>
    public static async Task PutAsync(ICoordinationClient client, QueueKind kind, params IEnumerable<string> texts)
    {
        IDistributedQueue queue = client.CreateQueue(Path, new() { Kind = kind });
        foreach (string text in texts)
        {
            await queue.PutAsync(Encoding.UTF8.GetBytes(text), kind switch
            {
                QueueKind.Priority => new(Priority: 1),
                QueueKind.Delay => new(DueAt: DateTimeOffset.UnixEpoch),
                QueueKind.Identified => new(Id: text),
                _ => default(QueuePlace),
            });
        }
    }

    public int AttemptsOf(string text) => Attempts.Count(attempt => string.Equals(attempt, text, StringComparison.Ordinal));

    public QueueConsumer Start(Func<IDistributedQueue, IDistributedQueue>? decorate = null)
    {
        IDistributedQueue queue = new DistributedQueue(new(client, _logger, RecipeMetrics.Shared, Time), Path, new() { Kind = kind }) { CrashGate = Gate };
        Running = decorate is null
            ? queue.ProcessAsync(HandleAsync, _stop.Token)
            : QueueProcessor.Of(HandleAsync, _logger, Time).RunAsync(decorate(queue), _stop.Token);
        return this;
    }

    public Task UntilAttemptsAsync(int count) => RecipeFixture.UntilAsync(() => Attempts.Count >= count, "the handler is called");

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Running.WaitAsync(Hang.Limit, CancellationToken.None));
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private Task HandleAsync(IQueueItem item, CancellationToken cancellationToken)
    {
        Attempts.Enqueue(TextOf(item));
        return Handler(item, cancellationToken);
    }
}
