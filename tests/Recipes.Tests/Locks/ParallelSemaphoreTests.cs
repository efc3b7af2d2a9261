using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A semaphore grants free leases in parallel, but reserves enough leases for the waiters ahead in the queue.</summary>
public sealed class ParallelSemaphoreTests : IAsyncDisposable
{
    private const string Path = "/locks/parallel";
    private const string Entry = Path + "/locks";

    private readonly FakeFixture _fixture = new();
    private readonly TaskCompletionSource _resume = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _paused;

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public async Task Fifty_callers_create_their_leases_in_the_same_round_trip(int clients)
    {
        FakeClient[] all = [.. Enumerable.Range(0, clients).Select(_ => PausingClient())];

        Task<IDistributedSemaphoreHandle>[] callers =
            [.. Enumerable.Range(0, 50).Select(i => all[i % clients].CreateSemaphore(Path, 99).AcquireAsync().AsTask())];

        await UntilPausedAsync(50);
        _resume.SetResult();
        await Task.WhenAll(callers).WaitAsync(Hang.Limit);
        await RecipeFixture.UntilChildrenAsync(all[0], Path + "/leases", 50);
        await RecipeFixture.UntilChildrenAsync(all[0], Entry, 0);
    }

    [Fact]
    public async Task Released_leases_are_granted_in_parallel_to_the_longest_waiters_across_clients()
    {
        FakeClient holder = _fixture.NewClient();
        IDistributedSemaphoreLeases held = await holder.CreateSemaphore(Path, 4).AcquireAsync(4);
        List<Task<IDistributedSemaphoreHandle>> waiters = [];
        for (int i = 0; i < 7; i++)
        {
            await RecipeFixture.UntilChildrenAsync(holder, Entry, i);
            waiters.Add(PausingClient().CreateSemaphore(Path, 4).AcquireAsync().AsTask());
        }

        await held.DisposeAsync();

        await UntilPausedAsync(4);
        _resume.SetResult();
        IDistributedSemaphoreHandle[] first = await Task.WhenAll(waiters.Take(4)).WaitAsync(Hang.Limit);
        Assert.DoesNotContain(waiters.Skip(4), static waiter => waiter.IsCompleted);
        await Task.WhenAll(first.Select(static lease => lease.DisposeAsync().AsTask()));
        await Task.WhenAll(waiters).WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_later_semaphore_waiter_gets_only_the_leases_that_an_earlier_waiter_does_not_need()
    {
        FakeClient client = _fixture.NewClient();
        IDistributedSemaphoreLeases held = await _fixture.NewClient().CreateSemaphore(Path, 4).AcquireAsync(4);
        await RecipeFixture.UntilChildrenAsync(client, Entry, 0);
        Task<IDistributedSemaphoreLeases> three = PausingClient().CreateSemaphore(Path, 4).AcquireAsync(3).AsTask();
        await UntilPausedAsync(1);
        Task<IDistributedSemaphoreHandle> second = client.CreateSemaphore(Path, 4).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(client, Entry, 2);
        Task<IDistributedSemaphoreHandle> third = client.CreateSemaphore(Path, 4).AcquireAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(client, Entry, 3);

        await held.DisposeAsync();

        await second.WaitAsync(Hang.Limit);
        _resume.SetResult();
        IDistributedSemaphoreLeases leases = await three.WaitAsync(Hang.Limit);
        Assert.False(third.IsCompleted);
        await leases.DisposeAsync();
        await third.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_waiter_that_loses_the_race_for_a_lease_deletes_its_lease_znode_and_stays_queued()
    {
        FakeClient other = _fixture.NewClient();
        await other.CreateLock(Entry).AcquireAsync();
        Task<IDistributedSemaphoreHandle> waiting = PausingClient().CreateSemaphore(Path, 2).AcquireAsync().AsTask();
        await UntilPausedAsync(1);
        IReadOnlyList<string> queue = await RecipeFixture.ChildrenAsync(other, Entry);
        IDistributedSemaphoreLeases? held = await other.CreateSemaphore(Path, 2).TryAcquireAsync(2);
        int changes = (await other.ExistsAsync(Path + "/leases"))!.Value.Cversion;

        _resume.SetResult();

        await RecipeFixture.UntilAsync(
            async () => await other.GetChildrenAsync(Path + "/leases") is { Names.Count: 2 } leases && leases.Stat.Cversion > changes,
            "the lease is deleted");
        Assert.Equal(queue, await RecipeFixture.ChildrenAsync(other, Entry));
        await held!.DisposeAsync();
        await waiting.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_long_semaphore_queue_causes_a_linear_number_of_requests()
    {
        const int Waiters = 400;
        await using RequestLog log = await RequestLog.StartAsync();
        IDistributedSemaphoreLeases held = await log.Other.CreateSemaphore(Path, 4).AcquireAsync(4);
        await RecipeFixture.UntilChildrenAsync(log.Other, Entry, 0);
        Task[] waiters = [.. Enumerable.Range(0, Waiters).Select(async _ =>
            await (await log.Client.CreateSemaphore(Path, 4).AcquireAsync()).DisposeAsync())];
        await RecipeFixture.UntilChildrenAsync(log.Other, Entry, Waiters);

        await held.DisposeAsync();
        await Task.WhenAll(waiters).WaitAsync(Hang.Limit);

        // If each waiter listed the queue itself, it would receive about 12,000 more bytes.
        Assert.InRange(log.ResponseBytes / Waiters, 1, 5000);
    }

    /// <summary>Creates a client that does not create a lease until the test resumes it.</summary>
    private FakeClient PausingClient()
    {
        FakeClient client = _fixture.NewClient();
        client.Before = (step, path, _) =>
        {
            if (step != "create" || !path.Name.EndsWith("lease-", StringComparison.Ordinal))
                return Task.CompletedTask;
            Interlocked.Increment(ref _paused);
            return _resume.Task;
        };
        return client;
    }

    private Task UntilPausedAsync(int count) =>
        RecipeFixture.UntilAsync(() => Volatile.Read(ref _paused) == count, $"{count} leases are being created");
}
