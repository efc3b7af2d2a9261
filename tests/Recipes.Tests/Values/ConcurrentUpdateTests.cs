using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Concurrent compare-and-set updates from the same client must not conflict with each other.</summary>
public sealed class ConcurrentUpdateTests
{
    private const string Path = "/values/shop/visits";

    [Theory]
    [InlineData(100, 0)]
    [InlineData(0, 100)]
    [InlineData(50, 50)]
    public async Task A_hundred_updates_of_a_new_znode_take_at_most_two_hundred_requests(int additions, int updates)
    {
        await using RequestLog log = await RequestLog.StartAsync();
        ISharedValue<long>[] values = [.. Enumerable.Range(0, updates).Select(_ => log.Client.CreateSharedLongCount(Path))];

        log.Proxy.BlackHole(FrameDirection.ToClient);
        Task<long>[] calls =
        [
            .. Enumerable.Range(0, additions).Select(async _ => (await log.Client.CreateCounter(Path).AddAsync(1)).Value),
            .. values.Select(static async value => (await value.UpdateAsync(static n => n + 1)).Value),
        ];
        log.Proxy.Heal();

        Assert.Equal(Enumerable.Range(1, 100).Select(static n => (long)n), (await Task.WhenAll(calls).WaitAsync(Hang.Limit)).Order());

        // Subtract the reads that set a watch, because they are not part of an update.
        Assert.InRange(log.Requests.Count - log.Watches.Count, Math.Max(1, updates), 200);
    }

    [Fact]
    public async Task Concurrent_configuration_changes_take_one_transaction_each()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        await new ConfigurationWriter(log.Client, "/config").SetAsync("A", "first");
        int transactions = 0;
        log.Proxy.Filter = frame =>
        {
            if (frame.Direction == FrameDirection.ToServer && RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type == OpCode.Multi)
                Interlocked.Increment(ref transactions);
            return FrameVerdict.Forward;
        };

        await Task.WhenAll(Enumerable.Range(0, 10).Select(i => new ConfigurationWriter(log.Client, "/config").SetAsync("A", $"{i}")));

        Assert.Equal(10, transactions);
    }

    [Fact]
    public async Task An_outage_fails_all_queued_counter_additions_after_one_attempt()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        var outage = new TaskCompletionSource();
        int attempts = 0;
        client.Before = (_, _, _) =>
        {
            Interlocked.Increment(ref attempts);
            return outage.Task;
        };
        await LeaveTestContext();
        Task[] calls = [.. Enumerable.Range(0, 10).Select(_ => client.CreateCounter(Path).AddAsync(1).AsTask())];

        outage.SetException(new ConnectionUnavailableException("No server responded.", Path));

        foreach (Task call in calls)
            await Assert.ThrowsAsync<ConnectionUnavailableException>(() => call);
        Assert.Equal(1, attempts);
        client.Before = null;
        Assert.Equal(1, (await client.CreateCounter(Path).AddAsync(1)).Value);
    }

    [Fact]
    public async Task A_canceled_or_failing_update_does_not_affect_the_others()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        IDistributedCounter counter = client.CreateCounter(Path);
        var resume = new TaskCompletionSource();
        client.Before = (_, _, token) => resume.Task.WaitAsync(token);
        using var cancel = new CancellationTokenSource();
        await LeaveTestContext();
        Task<CounterResult> first = counter.AddAsync(1).AsTask();
        Task<CounterResult> canceled = counter.AddAsync(10, cancel.Token).AsTask();
        Task<CounterResult> overflowing = counter.AddAsync(long.MaxValue).AsTask();
        Task<CounterResult> last = counter.AddAsync(2).AsTask();

        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        resume.SetResult();

        await Assert.ThrowsAsync<OverflowException>(() => overflowing);
        Assert.Equal((1, 3), ((await first).Value, (await last).Value));
    }

    [Fact]
    public async Task Additions_that_wait_share_one_write_and_get_their_own_results()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        var resume = new TaskCompletionSource();
        client.Before = (_, _, token) => resume.Task.WaitAsync(token);
        await LeaveTestContext();
        Task<CounterResult>[] calls = [.. Enumerable.Range(0, 1000).Select(_ => client.CreateCounter(Path).AddAsync(2).AsTask())];

        resume.SetResult();

        Assert.Equal(Enumerable.Range(0, 1000).Select(static n => new CounterResult(CounterOutcome.Applied, 2 * n, (2 * n) + 2)), await Task.WhenAll(calls));
        Assert.Equal(1, (await client.ExistsAsync(Path))?.Version);
    }

    [Fact]
    public async Task An_addition_does_not_overtake_an_update()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        IDistributedCounter counter = client.CreateCounter(Path);
        await using ISharedValue<long> value = client.CreateSharedLongCount(Path);
        var resume = new TaskCompletionSource();
        client.Before = (_, _, token) => resume.Task.WaitAsync(token);
        await LeaveTestContext();
        Task[] calls =
            [counter.AddAsync(1).AsTask(), counter.AddAsync(2).AsTask(), value.UpdateAsync(static n => n * 10).AsTask(), counter.AddAsync(4).AsTask()];

        resume.SetResult();
        await Task.WhenAll(calls);

        Assert.Equal(34, await counter.GetAsync());
    }

    [Fact]
    public async Task A_shared_write_is_not_applied_twice_if_a_caller_cancels_between_two_lost_attempts()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        IDistributedCounter counter = client.CreateCounter(Path);
        var resume = new TaskCompletionSource();
        using var cancel = new CancellationTokenSource();
        int sets = 0;
        client.Before = async (step, path, token) =>
        {
            await resume.Task.WaitAsync(token);
            if (step != "set" || ++sets > 1)
                return;
            await cancel.CancelAsync();
            throw new OutcomeUnknownException("The request was lost.", path);
        };
        client.After = (step, path, _) => step == "set" && sets == 2 ? throw new OutcomeUnknownException("The reply was lost.", path) : Task.CompletedTask;
        await LeaveTestContext();
        Task<CounterResult>[] calls = [counter.AddAsync(1).AsTask(), counter.AddAsync(10, cancel.Token).AsTask(), counter.AddAsync(100).AsTask()];

        resume.SetResult();

        Assert.Equal(new CounterResult(CounterOutcome.Unknown, 11, 111), await calls[2]);
        Assert.Equal(111, await counter.GetAsync());
    }

    private static ConfiguredTaskAwaitable LeaveTestContext() => Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
}
