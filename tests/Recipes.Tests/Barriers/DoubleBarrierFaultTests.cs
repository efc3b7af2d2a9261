using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Fails or cancels each step of entering and leaving. No znode may remain, and no participant may hang.</summary>
public sealed class DoubleBarrierFaultTests : IAsyncDisposable
{
    private const string Path = "/barriers/faults";

    private readonly FakeFixture _fixture = new();

    public static TheoryData<int> Steps => [.. Enumerable.Range(0, 5)];

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task Cancellation_at_each_step_of_entering_leaves_no_znode(int step)
    {
        FakeClient client = _fixture.NewClient();
        using var cancel = new CancellationTokenSource();
        int taken = 0;
        client.Before = (_, _, _) => Count();
        client.After = (_, _, _) => Count();
        Task Count()
        {
            if (taken++ == step)
                cancel.Cancel();
            return Task.CompletedTask;
        }

        Task entering = client.CreateDoubleBarrier(Path, 2).EnterAsync(cancellationToken: cancel.Token).AsTask();
        if (step >= 3)
            await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => entering.WaitAsync(Hang.Limit));
        client.Before = client.After = null;
        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_timeout_is_thrown_after_the_withdrawal_unless_the_connection_is_lost(bool disconnects)
    {
        FakeClient client = _fixture.NewClient();
        var withdrawing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.BeforeGuaranteedDelete = () =>
        {
            withdrawing.TrySetResult();
            return answered.Task;
        };
        Task entering = client.CreateDoubleBarrier(Path, 2).EnterAsync(TimeSpan.Zero).AsTask();
        await withdrawing.Task.WaitAsync(Hang.Limit);
        await Assert.ThrowsAsync<TimeoutException>(async () => await _fixture.NewClient().CreateDoubleBarrier(Path + "2", 2).EnterAsync(TimeSpan.Zero));
        Assert.False(entering.IsCompleted);

        if (disconnects)
            client.Flap();
        else
            answered.SetResult();

        await Assert.ThrowsAsync<TimeoutException>(() => entering);
        Assert.Equal(disconnects ? 1 : 0, (await RecipeFixture.ChildrenAsync(client, Path)).Count);
        answered.TrySetResult();
        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task A_cancellation_is_thrown_after_the_withdrawal_unless_the_connection_is_lost(bool leaves, bool disconnects)
    {
        FakeClient client = _fixture.NewClient();
        using var cancel = new CancellationTokenSource();
        var withdrawing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IBarrierStay? stay = leaves ? await client.CreateDoubleBarrier(Path, 1).EnterAsync() : null;
        client.Before = (step, _, _) => step == "children" && !cancel.IsCancellationRequested ? CancelAsync() : Task.CompletedTask;
        client.BeforeGuaranteedDelete = () =>
        {
            withdrawing.TrySetResult();
            return answered.Task;
        };
        Task waiting = stay?.LeaveAsync(null, cancel.Token).AsTask() ?? client.CreateDoubleBarrier(Path, 2).EnterAsync(null, cancel.Token).AsTask();
        await withdrawing.Task.WaitAsync(Hang.Limit);
        await Assert.ThrowsAsync<TimeoutException>(async () => await _fixture.NewClient().CreateDoubleBarrier(Path + "2", 2).EnterAsync(TimeSpan.Zero));
        Assert.False(waiting.IsCompleted);

        if (disconnects)
            client.Flap();
        else
            answered.SetResult();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.WaitAsync(Hang.Limit));
        Assert.Equal(disconnects ? 1 : 0, (await RecipeFixture.ChildrenAsync(client, Path)).Count);
        answered.TrySetResult();
        await RecipeFixture.UntilChildrenAsync(client, Path, 0);

        async Task CancelAsync()
        {
            await cancel.CancelAsync();
            cancel.Token.ThrowIfCancellationRequested();
        }
    }

    /// <summary>A late participant may already be waiting for the next round, so waiting for it to leave would deadlock.</summary>
    [Fact]
    public async Task Leaving_does_not_wait_for_a_participant_that_arrived_after_the_caller_entered()
    {
        FakeClient other = _fixture.NewClient();
        Task<IBarrierStay> entering = _fixture.NewClient().CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        IBarrierStay remote = await other.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        IBarrierStay local = await entering.WaitAsync(Hang.Limit);
        await remote.DisposeAsync();
        await other.CreateAsync($"{Path}/0", default, new() { Kind = CreateKind.Ephemeral });

        await local.LeaveAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Equal(["0", "ready"], (await RecipeFixture.ChildrenAsync(other, Path)).Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task A_connection_lost_at_any_step_blocks_no_participant(int step)
    {
        FakeClient one = _fixture.NewClient();
        FakeClient two = _fixture.NewClient();
        int taken = 0;
        one.Before = (_, path, _) => Lose(path);
        one.After = (_, path, _) => Lose(path);
        Task Lose(ZnodePath path) => taken++ == step
            ? throw new OutcomeUnknownException("The connection broke.", path)
            : Task.CompletedTask;

        Task<IBarrierStay> entering = one.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        IBarrierStay remote = await two.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        IBarrierStay local = await entering.WaitAsync(Hang.Limit);
        taken = 0;
        await Task.WhenAll(local.LeaveAsync().AsTask(), remote.LeaveAsync().AsTask()).WaitAsync(Hang.Limit);

        await RecipeFixture.UntilChildrenAsync(two, Path, 0);
    }

    /// <summary>
    /// A leaving participant waits until the others' znodes are deleted. If a znode reappeared immediately under the same name, the
    /// deletion could be missed, and the two participants would wait for each other forever.
    /// </summary>
    [Fact]
    public async Task A_participant_rejoins_under_a_new_name_after_its_session_expires()
    {
        FakeClient one = _fixture.NewClient();
        FakeClient two = _fixture.NewClient();
        Task<IBarrierStay> entering = one.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(two, Path, 1);
        string earlier = Assert.Single(await RecipeFixture.ChildrenAsync(two, Path));
        one.ExpireSession();
        await RecipeFixture.UntilAsync(
            async () => await RecipeFixture.ChildrenAsync(two, Path) is [var name] && name != earlier,
            "the participant rejoins under a new name");

        await using IBarrierStay stay = await two.CreateDoubleBarrier(Path, 2).EnterAsync();
        await using IBarrierStay other = await entering.WaitAsync(Hang.Limit);
    }

    /// <summary>
    /// Curator and kazoo participants use the same znode name in every round. They may delete and recreate that znode before a leaving
    /// participant notices the deletion.
    /// </summary>
    [Theory]
    [InlineData("!lowest")]
    [InlineData("~highest")]
    public async Task Leaving_does_not_wait_for_a_participant_that_rejoined_under_the_same_name(string name)
    {
        FakeClient one = _fixture.NewClient();
        FakeClient peer = _fixture.NewClient();
        ZnodePath path = $"{Path}/{name}";
        var ephemeral = new CreateOptions { Kind = CreateKind.Ephemeral, CreateParents = true };
        await peer.CreateAsync(path, default, ephemeral);
        IBarrierStay stay = await one.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        var back = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        one.Before = async (step, _, _) =>
        {
            if (step == "wait" && !back.Task.IsCompleted)
            {
                await peer.DeleteAsync(path, cancellationToken: CancellationToken.None);
                await peer.CreateAsync(path, default, ephemeral, CancellationToken.None);
                back.SetResult();
            }

            if (step == "exists")
                await back.Task;
        };

        await stay.LeaveAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Equal([name], _fixture.Tree.Children(Path).Where(static child => child != "ready"));
    }

    [Fact]
    public async Task A_stale_ready_znode_does_not_open_the_barrier_for_only_two_of_three_participants()
    {
        FakeClient one = _fixture.NewClient();
        FakeClient two = _fixture.NewClient();
        await one.CreateAsync($"{Path}/ready", default, new() { CreateParents = true });
        var both = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        one.Before = two.Before = (step, _, _) =>
        {
            if (_fixture.Tree.Children(Path).Count == 3)
                both.TrySetResult();
            return step == "children" ? both.Task : Task.CompletedTask;
        };

        Task<IBarrierStay>[] entering = [.. new[] { one, two }.Select(static client => client.CreateDoubleBarrier(Path, 3).EnterAsync().AsTask())];

        // Both participants find the stale znode before either deletes it.
        await both.Task.WaitAsync(Hang.Limit);
        await RecipeFixture.UntilChildrenAsync(_fixture.NewClient(), Path, 2);
        Assert.DoesNotContain(entering, static task => task.IsCompleted);

        await _fixture.NewClient().CreateDoubleBarrier(Path, 3).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await Task.WhenAll(entering).WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_participant_that_times_out_while_leaving_still_deletes_its_znode()
    {
        FakeClient one = _fixture.NewClient();
        IDistributedDoubleBarrier barrier = one.CreateDoubleBarrier(Path, 2);
        Task<IBarrierStay>[] entering = [barrier.EnterAsync().AsTask(), barrier.EnterAsync().AsTask()];
        IBarrierStay[] stays = await Task.WhenAll(entering).WaitAsync(Hang.Limit);

        await Assert.ThrowsAsync<TimeoutException>(async () => await stays[0].LeaveAsync(TimeSpan.FromMilliseconds(50)));

        await RecipeFixture.UntilChildrenAsync(one, Path, 2);
        await stays[1].LeaveAsync().AsTask().WaitAsync(Hang.Limit);
        Assert.Empty(_fixture.Tree.Children(Path));
    }
}
