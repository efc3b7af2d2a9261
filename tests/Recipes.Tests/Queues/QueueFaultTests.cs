using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Every step of taking an item fails or is cancelled in turn; no lock stays behind and no item is lost.</summary>
public sealed class QueueFaultTests : IAsyncLifetime
{
    private const string Path = "/queues/faults";
    private const string Locks = Path + "-locks";

    private readonly FakeWorld _world = new();
    private readonly FakeClient _client;
    private readonly IDistributedQueue _queue;

    public QueueFaultTests()
    {
        _client = _world.NewClient();
        _queue = _client.CreateQueue(Path);
    }

    public static TheoryData<int> Steps => [.. Enumerable.Range(0, 5)];

    public ValueTask InitializeAsync() => _queue.PutAsync("job"u8.ToArray());

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    /// <summary>The steps: list the locks, list the items, lock (before and after its effect), read.</summary>
    [Theory]
    [MemberData(nameof(Steps))]
    public async Task Cancellation_at_each_step_leaves_no_lock(int step)
    {
        using var cancel = new CancellationTokenSource();
        AtStep(_client, step, cancel.Cancel);

        await using (IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync(cancel.Token).GetAsyncEnumerator())
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => items.MoveNextAsync().AsTask().WaitAsync(Hang.Limit));

        await RecipeWorld.UntilChildrenAsync(_client, Locks, 0);
        Assert.Equal(1, await _queue.CountAsync());
        await NothingNeedsTheSessionAsync();
    }

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task A_broken_connection_at_each_step_only_delays(int step)
    {
        AtStep(_client, step, static () => throw new OutcomeUnknownException("The connection broke."));

        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();
        Assert.True(await items.Current.CompleteAsync());

        await RecipeWorld.UntilChildrenAsync(_client, Locks, 0);
        Assert.Equal(0, await _queue.CountAsync());
    }

    /// <summary>The other item is somebody else's and nothing changes: only a new look brings the first one back.</summary>
    [Theory]
    [InlineData(ErrorCode.NotReadOnly)]
    [InlineData(ErrorCode.ThrottledOp)]
    public async Task A_server_that_takes_no_lock_for_now_only_delays(ErrorCode refusal)
    {
        await _queue.PutAsync("second"u8.ToArray());
        IReadOnlyList<string> names = await RecipeWorld.ChildrenAsync(_client, Path);
        await _world.NewClient().CreateAsync($"{Locks}/{names[1]}", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        int locks = 0;
        _client.Before = (step, path, _) => step == "create" && locks++ == 0
            ? throw new CoordinationException(refusal, "Not now.", path)
            : Task.CompletedTask;

        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();

        Assert.Equal((names[0], 2), (items.Current.Path.Name, locks));
    }

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task The_end_of_the_session_at_each_step_only_delays(int step)
    {
        AtStep(_client, step, _client.ExpireSession);

        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();
        if (items.Current.HandleLostToken.IsCancellationRequested)
        {
            // The session ended behind the lock: told at once, and the item comes again.
            Assert.False(await items.Current.CompleteAsync());
            await items.NextItemAsync();
        }

        Assert.True(await items.Current.CompleteAsync());
        Assert.Equal(0, await _queue.CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_item_given_back_cannot_be_ended_any_more(bool sessionEnds)
    {
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        await item.DisposeAsync();
        await using IAsyncEnumerator<IQueueItem> others = _world.NewClient().CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
        await others.NextItemAsync();
        if (sessionEnds)
            _client.ExpireSession();

        Assert.False(await item.CompleteAsync().AsTask().WaitAsync(Hang.Limit));
        Assert.True(await others.Current.CompleteAsync());
    }

    [Fact]
    public async Task An_item_given_back_while_the_servers_take_no_writes_is_free_when_they_do()
    {
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        _client.Before = static (step, path, _) => step == "delete" ? throw FakeClient.NoRoom(path) : Task.CompletedTask;

        await item.DisposeAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Single(await RecipeWorld.ChildrenAsync(_client, Locks));

        // Who takes the session over could not delete it: the session is not handed over before.
        Assert.NotEqual(0, _client.Holds);
        _client.Before = null;
        await RecipeWorld.UntilChildrenAsync(_client, Locks, 0);
        await NothingNeedsTheSessionAsync();
    }

    /// <summary>What is given back while the consumer still has others of its last look before it must not be forgotten.</summary>
    [Fact]
    public async Task An_item_given_back_between_two_looks_is_taken()
    {
        FakeClient other = _world.NewClient();
        await _queue.PutAsync("second"u8.ToArray());
        string second = (await RecipeWorld.ChildrenAsync(_client, Path))[1];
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

    /// <summary>The delete takes effect, its reply gets lost, and the item is locked again through the same client.</summary>
    [Fact]
    public async Task Giving_an_item_back_leaves_the_next_workers_lock_alone()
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
        Assert.Single(await RecipeWorld.ChildrenAsync(_client, Locks));
        Assert.True(await second.Current.CompleteAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_item_taken_out_by_an_attempt_without_a_reply_is_out_whatever_a_late_server_shows(bool requeue)
    {
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        _client.Late = _world.Tree.Find(item.Path);
        LoseReplyOnce(_client);

        Assert.True(await (requeue ? item.RequeueAsync() : item.CompleteAsync()));

        Assert.Equal(requeue ? 1 : 0, await _queue.CountAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Whoever_cannot_know_whether_an_item_is_out_says_so_and_finds_out_later(bool isFull)
    {
        CoordinationException failure = isFull ? FakeClient.NoRoom(Path) : new ConnectionUnavailableException("No server answers.");
        await using IAsyncEnumerator<IQueueItem> items = _queue.TakeAsync().GetAsyncEnumerator();
        await items.NextItemAsync();
        LoseReplyOnce(_client, () => _client.Before = (step, _, _) => step == "multi" ? throw failure : Task.CompletedTask);

        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await items.Current.CompleteAsync());

        _client.Before = null;
        Assert.True(await items.Current.CompleteAsync());
    }

    /// <summary>The commit waits for a connection while the session ends, and the next worker's lock has the old name.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_waits_out_an_outage_leaves_the_next_workers_item_alone(bool requeue)
    {
        await using IAsyncEnumerator<IQueueItem> first = _queue.TakeAsync().GetAsyncEnumerator();
        await using IAsyncEnumerator<IQueueItem> second = _world.NewClient().CreateQueue(Path).TakeAsync().GetAsyncEnumerator();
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

        Assert.Equal([second.Current.Path.Name], await RecipeWorld.ChildrenAsync(_client, Path));
        Assert.True(await second.Current.CompleteAsync());
    }

    private Task NothingNeedsTheSessionAsync() =>
        RecipeWorld.UntilAsync(() => Task.FromResult(_client.Holds == 0), "nothing needs the session any more");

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
