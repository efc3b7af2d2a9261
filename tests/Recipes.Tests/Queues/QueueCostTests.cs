using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reactive.Linq;
using System.Reflection;
using Coordination.Client;
using Coordination.Protocol;
using static Coordination.Recipes.Tests.QueueConsumer;

namespace Coordination.Recipes.Tests;

/// <summary>Counts the requests of consumers, and the names that they list.</summary>
public sealed class QueueCostTests() : RecipeContract(new EmbeddedFixture())
{
    private const string Path = QueueConsumer.Path;
    private const int Items = 60;

    public static TheoryData<QueueKind> Kinds => [.. Enum.GetValues<QueueKind>()];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_backlog_is_listed_once_and_an_item_costs_three_requests_while_a_producer_keeps_putting(QueueKind kind)
    {
        await PutAsync(_two, kind, Enumerable.Repeat("old", Items / 2));
        (ICoordinationClient client, Counter counter) = Counter.Wrap(_one);
        await using var consumer = new QueueConsumer(client, kind);
        consumer.Handler = (item, _) => TextOf(item) is "old" ? PutAsync(_two, kind, "new") : Task.CompletedTask;

        await consumer.Start().UntilAttemptsAsync(Items);
        await RecipeFixture.UntilChildrenAsync(_two, Path, 0);

        Assert.InRange(counter.Names, 0, Items);
        Assert.InRange(counter.Requests, 0, (3 * Items) + 20);
        Assert.Empty(await RecipeFixture.ChildrenAsync(_two, Locks));
        Assert.Empty(await RecipeFixture.ChildrenAsync(_two, Records));
    }

    [Fact]
    public async Task Forty_consumers_of_one_client_lock_only_the_items_that_they_work_on_and_need_few_requests()
    {
        const int consumers = 40;
        await PutAsync(_two, QueueKind.Fifo, Enumerable.Repeat("job", Items));
        (ICoordinationClient client, Counter counter) = Counter.Wrap(_one);
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stop = new CancellationTokenSource();
        int started = 0;
        Task[] running = [.. Enumerable.Range(0, consumers).Select(_ => client.CreateQueue(Path).ProcessAsync(WorkAsync, stop.Token))];
        await RecipeFixture.UntilAsync(() => Volatile.Read(ref started) == consumers, "every consumer has an item");
        Assert.Equal(consumers, (await RecipeFixture.ChildrenAsync(_one, Locks)).Count);

        finish.SetResult();
        await RecipeFixture.UntilChildrenAsync(_two, Path, 0);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(running));

        Assert.Equal(Items, started);
        Assert.InRange(counter.Requests, 0, 8 * Items);

        Task WorkAsync(IQueueItem item, CancellationToken token)
        {
            Interlocked.Increment(ref started);
            return finish.Task.WaitAsync(token);
        }
    }

    [Fact]
    public async Task A_new_item_of_higher_priority_overtakes_the_backlog()
    {
        await PutAsync(_two, QueueKind.Priority, "one", "two", "three");
        IDistributedQueue queue = _two.CreateQueue(Path, new() { Kind = QueueKind.Priority });
        await using var consumer = new QueueConsumer(_one, QueueKind.Priority);
        consumer.Handler = (item, token) =>
            TextOf(item) is "one" ? queue.PutAsync("urgent"u8.ToArray(), new(Priority: 0), token).AsTask() : Task.CompletedTask;

        await consumer.Start().UntilAttemptsAsync(4);

        Assert.Equal(["one", "urgent", "two", "three"], consumer.Attempts);
    }

    [Fact]
    public async Task Consumers_of_several_clients_process_each_item_once_and_leave_nothing()
    {
        string[] texts = [.. Enumerable.Range(100, Items).Select(static i => i.ToString(CultureInfo.InvariantCulture))];
        await using QueueConsumer first = new QueueConsumer(_one).Start(), second = new QueueConsumer(_two).Start();
        await using QueueConsumer third = new QueueConsumer(await Fixture.ConnectAsync()).Start();

        await PutAsync(await Fixture.ConnectAsync(), QueueKind.Fifo, texts);

        foreach (string parent in (string[])[Path, Locks, Records])
            await RecipeFixture.UntilChildrenAsync(_two, parent, 0);
        Assert.Equal(texts, first.Attempts.Concat(second.Attempts).Concat(third.Attempts).Order(StringComparer.Ordinal));
        Assert.Empty(first.Events.Concat(second.Events).Concat(third.Events));
    }

    [SuppressMessage("Performance", "CA1852:Seal internal types", Justification = "DispatchProxy derives from this class.")]
    [SuppressMessage("Design", "MA0053:Make class sealed", Justification = "DispatchProxy derives from this class.")]
    internal class Counter : DispatchProxy
    {
        private ICoordinationClient _inner = null!;
        private int _requests;
        private int _names;

        public int Requests => Volatile.Read(ref _requests);

        public int Names => Volatile.Read(ref _names);

        public static (ICoordinationClient Client, Counter Counter) Wrap(ICoordinationClient inner)
        {
            ICoordinationClient proxy = Create<ICoordinationClient, Counter>();
            ((Counter)proxy)._inner = inner;
            return (proxy, (Counter)proxy);
        }

        [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The proxy's caller awaits the result.")]
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name is "BeginTransaction" || targetMethod.Name.EndsWith("Async", StringComparison.Ordinal))
                Interlocked.Increment(ref _requests);
            return targetMethod.Invoke(_inner, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null) switch
            {
                ValueTask<ZnodeChildren> listing => CountAsync(listing),
                IObservable<ChildrenView> views => views.Do(view => Count(view.Path, view.Current?.Names.Count ?? 0)),
                var other => other,
            };
        }

        private async ValueTask<ZnodeChildren> CountAsync(ValueTask<ZnodeChildren> listing)
        {
            ZnodeChildren children = await listing;
            Count(children.Path, children.Names.Count);
            return children;
        }

        private void Count(ZnodePath parent, int names) => Interlocked.Add(ref _names, parent.Value is QueueConsumer.Path ? names : 0);
    }
}
