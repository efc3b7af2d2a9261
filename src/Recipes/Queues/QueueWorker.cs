using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Coordination.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes;

/// <summary>Runs the consumers of one queue for the host's lifetime.</summary>
/// <param name="handle">Processes an item, and returns the delay if it is postponed.</param>
internal sealed class QueueWorker(
    RecipeContext context, IDistributedQueue queue, ConsumerSettings settings, int concurrency, TimeSpan gracePeriod, Func<IQueueItem, CancellationToken, Task<TimeSpan?>> handle)
    : IHostedWork
{
    /// <summary>How often the age of the oldest item is read, and how long a consumer must run to count as recovered.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    public RecipeContext Context => context;

    /// <summary>Reads all values of an item before it handles the first, so that an unreadable one does not repeat the others.</summary>
    public static async Task<TimeSpan?> HandleAsync<T, THandler>(
        IServiceProvider services, JsonTypeInfo<T> typeInfo, IQueueItem item, CancellationToken cancellationToken)
        where THandler : class, IQueueHandler<T>
    {
        T[] values = [.. item.Elements.Select(element => JsonSerializer.Deserialize(element.Span, typeInfo) ?? throw new JsonException("The item's value is null."))];
        using LockScope locks = LockScope.Enter(holder: null);
        locks.Work = new(LockWorkKind.QueueItem, typeof(THandler).Name);
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        THandler handler = scope.ServiceProvider.GetRequiredService<THandler>();
        foreach (T value in values)
        {
            cancellationToken.ThrowIfCancellationRequested();
            QueueMessage<T> message = new(value) { Name = item.Path.Name, Attempt = (item as QueueItem)?.Attempt ?? 1 };
            await handler.HandleAsync(message, cancellationToken);
            if (message.PostponedFor is { } delay)
                return delay;
        }

        return null;
    }

    public Task Start(CancellationToken stopping) => Task.Run(() => RunAsync(stopping), CancellationToken.None);

    public void ReportLate() => context.Logger.QueueWorkerLate(queue.Path);

    private static async Task<TimeSpan?> TryReadAgeAsync(DistributedQueue queue, CancellationToken stopping)
    {
        try
        {
            return await queue.ReadOldestAgeAsync(stopping);
        }
        catch (Exception e) when (e is CoordinationException or TimeoutException)
        {
            return null;
        }
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using CancellationTokenSource grace = new();
        await using ITimer timer = context.Time.CreateTimer(state => _ = grace.CancelAsync(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        await using CancellationTokenRegistration onStop = stopping.UnsafeRegister(_ => timer.Change(gracePeriod, Timeout.InfiniteTimeSpan), state: null);
        using BackgroundLoop loop = context.Loop($"Processing {queue.Path}");
        var processor = new QueueProcessor(handle, context.Logger, context.Time) { Settings = settings, GraceEnded = grace.Token };
        Task all = Task.WhenAll(Enumerable.Range(0, concurrency).Select(_ => ConsumeAsync(processor, loop, stopping)).Append(MeasureAsync(stopping)));
        await all.ConfigureAwait(RetryRules.NoThrow);
    }

    /// <summary>Starts the consumer again after an error such as a denied access, which degrades the client's health check meanwhile.</summary>
    private async Task ConsumeAsync(QueueProcessor processor, BackgroundLoop loop, CancellationToken stopping)
    {
        for (TimeSpan recovery = Timeout.InfiniteTimeSpan; ; recovery = Interval)
        {
            try
            {
                using ITimer recovered = context.Time.CreateTimer(_ => loop.Succeeded(), state: null, recovery, Timeout.InfiniteTimeSpan);
                await processor.RunAsync(queue, stopping);
                return;
            }
            catch (Exception e) when (!stopping.IsCancellationRequested && !BackgroundLoop.IsClientClosed(e))
            {
                await loop.PauseAsync(e, stopping);
            }
        }
    }

    /// <summary>Runs beside the consumers, because the age matters most while all of them are busy.</summary>
    private async Task MeasureAsync(CancellationToken stopping)
    {
        if (queue is not DistributedQueue own || context.Metrics == RecipeMetrics.None)
            return;

        using PeriodicTimer timer = new(Interval, context.Time);
        try
        {
            do
                RecipeMetrics.SetQueueAge(queue.Path, await TryReadAgeAsync(own, stopping));
            while (await timer.WaitForNextTickAsync(stopping));
        }
        finally
        {
            RecipeMetrics.SetQueueAge(queue.Path, age: null);
        }
    }
}
