using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Fails or cancels each step of taking an item. No lock may remain, and no item may be lost.</summary>
public sealed class QueueFaultTests : IAsyncLifetime
{
    private const string Path = "/queues/faults";
    private const string Locks = Path + "-locks";

    private readonly FakeFixture _fixture = new();
    private readonly FakeClient _client;
    private readonly IDistributedQueue _queue;

    public QueueFaultTests()
    {
        _client = _fixture.NewClient();
        _queue = _client.CreateQueue(Path);
    }

    public static TheoryData<int> Steps => [.. Enumerable.Range(0, 11)];

    public ValueTask InitializeAsync() => _queue.PutAsync("job"u8.ToArray());

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    /// <summary>
    /// The steps are: list the locks, the items and the records; the transaction that finds no parents, and its read; before and after the
    /// lock is created; read the item and its record; and before and after the record is created.
    /// </summary>
    [Theory]
    [MemberData(nameof(Steps))]
    public async Task Cancellation_at_each_step_leaves_no_item_lock(int step)
    {
        using var cancel = new CancellationTokenSource();
        AtStep(_client, step, cancel.Cancel);

        await using (IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync(cancel.Token).GetAsyncEnumerator())
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => items.MoveNextAsync().AsTask().WaitAsync(Hang.Limit));

        await RecipeFixture.UntilChildrenAsync(_client, Locks, 0);
        Assert.Equal(1, await _queue.CountAsync());
        await NothingNeedsTheSessionAsync();
        Assert.Empty(await RecipeFixture.ChildrenAsync(_client, Path + "-attempts"));
    }

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task An_item_is_delivered_despite_a_broken_connection_at_any_step(int step)
    {
        AtStep(_client, step, static () => throw new OutcomeUnknownException("The connection broke."));

        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();
        Assert.True(await items.Current.CompleteAsync());

        await RecipeFixture.UntilChildrenAsync(_client, Locks, 0);
        Assert.Equal(0, await _queue.CountAsync());
    }

    /// <summary>Another consumer holds the second item and the queue does not change, so only a retry can deliver the first item.</summary>
    [Theory]
    [InlineData(ErrorCode.NotReadOnly)]
    [InlineData(ErrorCode.ThrottledOp)]
    public async Task An_item_is_delivered_even_if_the_server_temporarily_rejects_the_request_to_lock_it(ErrorCode rejection)
    {
        await _queue.PutAsync("second"u8.ToArray());
        IReadOnlyList<string> names = await RecipeFixture.ChildrenAsync(_client, Path);
        await _fixture.NewClient().CreateAsync($"{Locks}/{names[1]}", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        int locks = 0;
        _client.Before = (step, path, _) => step == "create" && locks++ == 0
            ? throw new CoordinationException(rejection, "Temporarily rejected.", path)
            : Task.CompletedTask;

        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();

        Assert.Equal((names[0], 2), (items.Current.Path.Name, locks));
    }

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task An_item_is_delivered_despite_session_expiry_at_any_step(int step)
    {
        AtStep(_client, step, _client.ExpireSession);

        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();
        if (items.Current.HandleLostToken.IsCancellationRequested)
        {
            // The session expired after the item was locked, so completing fails at once and the item is delivered again.
            Assert.False(await items.Current.CompleteAsync());
            await items.NextItemAsync();
        }

        Assert.True(await items.Current.CompleteAsync());
        Assert.Equal(0, await _queue.CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_released_item_cannot_be_completed(bool sessionEnds)
    {
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        await item.DisposeAsync();
        await using IAsyncEnumerator<IQueueItem> others = _fixture.NewClient().CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        await others.NextItemAsync();
        if (sessionEnds)
            _client.ExpireSession();

        Assert.False(await item.CompleteAsync().AsTask().WaitAsync(Hang.Limit));
        Assert.True(await others.Current.CompleteAsync());
    }

    [Fact]
    public async Task An_item_released_while_the_servers_reject_writes_is_unlocked_when_they_recover()
    {
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        _client.Before = static (step, path, _) => step == "delete" ? throw FakeClient.DiskFullError(path) : Task.CompletedTask;

        await item.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Single(await RecipeFixture.ChildrenAsync(_client, Locks));

        // The pending delete must keep a HoldSession hold, which blocks DetachAsync. A process that resumed the detached session would not
        // delete this lock.
        Assert.NotEqual(0, _client.Holds);
        _client.Before = null;
        await RecipeFixture.UntilChildrenAsync(_client, Locks, 0);
        await NothingNeedsTheSessionAsync();
    }

    /// <summary>The item is released while the consumer is still working through its previous listing.</summary>
    [Fact]
    public async Task An_item_that_another_worker_releases_after_the_consumer_listed_the_queue_is_still_delivered()
    {
        FakeClient other = _fixture.NewClient();
        await _queue.PutAsync("second"u8.ToArray());
        string second = (await RecipeFixture.ChildrenAsync(_client, Path))[1];
        await other.CreateAsync($"{Locks}/{second}", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _client.Shown = state =>
        {
            if (state is ChildrenView { Path.Value: Locks, Current: { } locks } && !locks.Names.Contains(second))
                seen.TrySetResult();
        };

        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();
        await other.DeleteAsync($"{Locks}/{second}");
        await seen.Task.WaitAsync(Hang.Limit);

        await items.NextItemAsync();
        Assert.Equal(second, items.Current.Path.Name);
    }

    /// <summary>The release deletes the item's lock but its reply is lost, and the same client then locks the item again.</summary>
    [Fact]
    public async Task Releasing_an_item_does_not_delete_the_next_workers_lock()
    {
        await using IAsyncEnumerator<IQueueItem> first = _queue.TakeAsync().GetAsyncEnumerator();
        await using IAsyncEnumerator<IQueueItem> second = _queue.TakeAsync().GetAsyncEnumerator();
        await first.NextItemAsync();
        _client.After = async (name, _, _) =>
        {
            if (name != "delete")
                return;
            _client.After = null;
            await second.NextItemAsync();
            throw new OutcomeUnknownException("The reply was lost.");
        };

        await first.Current.DisposeAsync();

        Assert.Null(_client.After);
        Assert.Single(await RecipeFixture.ChildrenAsync(_client, Locks));
        Assert.True(await second.Current.CompleteAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Completing_an_item_succeeds_after_a_lost_reply_even_if_a_lagging_server_still_has_it(bool requeue)
    {
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        _client.Late = _fixture.Tree.Find(item.Path);
        LoseReplyOnce(_client);

        Assert.True(await (requeue ? item.RequeueAsync() : item.CompleteAsync()));

        Assert.Equal(requeue ? 1 : 0, await _queue.CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Completion_with_an_unknown_outcome_throws_and_succeeds_when_retried(bool isFull)
    {
        CoordinationException failure = isFull ? FakeClient.DiskFullError(Path) : new ConnectionUnavailableException("No server responds.");
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();
        LoseReplyOnce(_client, () => _client.Before = (step, _, _) => step == "multi" ? throw failure : Task.CompletedTask);

        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await items.Current.CompleteAsync());

        _client.Before = null;
        Assert.True(await items.Current.CompleteAsync());
    }

    /// <summary>The session expires while the commit waits for a connection, and the next worker's lock has the same name.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Completing_an_item_after_session_expiry_does_not_remove_it_if_another_worker_has_taken_it(bool requeue)
    {
        await using IAsyncEnumerator<IQueueItem> first = _queue.TakeAsync().GetAsyncEnumerator();
        await using IAsyncEnumerator<IQueueItem> second = _fixture.NewClient().CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        await first.NextItemAsync();
        _client.Before = async (name, _, _) =>
        {
            if (name != "multi")
                return;
            _client.Before = null;
            _client.ExpireSession();
            await second.NextItemAsync();
        };

        await Assert.ThrowsAsync<OutcomeUnknownException>(
            async () => await (requeue ? first.Current.RequeueAsync() : first.Current.CompleteAsync()));

        Assert.Equal([second.Current.Path.Name], await RecipeFixture.ChildrenAsync(_client, Path));
        Assert.True(await second.Current.CompleteAsync());
    }

    private Task NothingNeedsTheSessionAsync() =>
        RecipeFixture.UntilAsync(() => _client.Holds == 0, "all session holds are released");

    private static void LoseReplyOnce(FakeClient client, Action? then = null) => client.After = (name, _, _) =>
    {
        if (name != "multi")
            return Task.CompletedTask;
        client.After = null;
        then?.Invoke();
        throw new OutcomeUnknownException("The reply was lost.");
    };

    private static void AtStep(FakeClient client, int step, Action action)
    {
        int taken = 0;
        client.Before = client.After = (name, _, _) =>
        {
            if (name != "delete" && taken++ == step)
                action();
            return Task.CompletedTask;
        };
    }
}
