using Coordination.Client;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A consumer takes only the items whose names fit its kind of queue.</summary>
public sealed class QueueKindTests
{
    private const int OtherKindEvent = 3460;

    [Theory]
    [InlineData("queue-0000000001", "Fifo Priority Delay Identified")]
    [InlineData("queue-1000000050000000001", "Fifo Priority")]
    [InlineData("queue-0FFFFFFFF0000000001", "Fifo Priority")]
    [InlineData("queue-|18BCFE56800|0000000001", "Delay Identified")]
    [InlineData("queue-|FFFFFFFFFFFFFFFF|0000000001", "Delay Identified")]
    [InlineData("queue-|42|0000000001", "Identified")]
    [InlineData("queue-|order-20270001|0000000001", "Identified")]
    [InlineData("queue-||0000000001", "Identified")]
    [InlineData("qn-0000000001", "Simple")]
    [InlineData("queue-|0000000001", "")]
    [InlineData("queue--2147483648", "Fifo Priority Delay Identified")]
    [InlineData("queue-100000005-2147483648", "Fifo Priority")]
    public void A_name_fits_the_kinds_that_can_write_it(string name, string kinds) =>
        Assert.Equal(kinds, string.Join(' ', Enum.GetValues<QueueKind>().Where(kind => QueueItemName.DueAtOf(kind, name) is not null)));

    [Theory]
    [InlineData(QueueKind.Delay, QueueKind.Fifo)]
    [InlineData(QueueKind.Priority, QueueKind.Delay)]
    [InlineData(QueueKind.Simple, QueueKind.Fifo)]
    [InlineData(QueueKind.Fifo, QueueKind.Simple)]
    public async Task A_consumer_leaves_an_item_of_another_kind_and_logs_it_once(QueueKind producerKind, QueueKind consumerKind)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await QueueConsumer.PutAsync(client, producerKind, "other");
        await client.CreateAsync(QueueConsumer.Path + "/readme");
        await using QueueConsumer consumer = new QueueConsumer(client, consumerKind).Start();

        foreach (string text in (string[])["one", "two"])
        {
            await QueueConsumer.PutAsync(client, consumerKind, text);
            await RecipeFixture.UntilAsync(() => consumer.AttemptsOf(text) == 1, "the item is delivered");
        }

        Assert.Equal(["one", "two"], consumer.Attempts);
        Assert.Equal([OtherKindEvent], consumer.Events);
        await RecipeFixture.UntilChildrenAsync(client, QueueConsumer.Path, 2);
        await using QueueConsumer fitting = new QueueConsumer(client, producerKind).Start();
        await fitting.UntilAttemptsAsync(1);
        Assert.Equal(["other"], fitting.Attempts);
        Assert.Empty(fitting.Events);
    }

    [Fact]
    public async Task A_consumer_that_takes_one_item_per_call_logs_it_once_too()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await QueueConsumer.PutAsync(client, QueueKind.Delay, "other");
        await QueueConsumer.PutAsync(client, QueueKind.Fifo, "one", "two");
        var log = new FakeLogger();
        var queue = new DistributedQueue(new(client, log, RecipeMetrics.Shared, TimeProvider.System), QueueConsumer.Path, new());

        await using IQueueItem first = await queue.TakeAsync().FirstAsync(), second = await queue.TakeAsync().FirstAsync();

        Assert.Single(log.Collector.GetSnapshot(), static entry => entry.Id == OtherKindEvent);
    }

    [Fact]
    public async Task A_queue_with_default_options_counts_the_items_of_a_delay_queue()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await QueueConsumer.PutAsync(client, QueueKind.Delay, "one", "two");

        Assert.Equal(2, await client.CreateQueue(QueueConsumer.Path).CountAsync());
    }
}
