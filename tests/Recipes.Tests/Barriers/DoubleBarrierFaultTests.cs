using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Every step of entering and leaving fails or is cancelled in turn; nothing stays behind and nobody is stuck.</summary>
public sealed class DoubleBarrierFaultTests : IAsyncDisposable
{
    private const string Path = "/barriers/faults";

    private readonly FakeWorld _world = new();

    public static TheoryData<int> Steps => [.. Enumerable.Range(0, 5)];

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task Cancellation_at_each_step_of_entering_leaves_nothing(int step)
    {
        FakeClient client = _world.NewClient();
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
        await RecipeWorld.UntilChildrenAsync(client, Path, 0);
    }

    /// <summary>The newcomer may not have seen this participant, and would then wait for the next round forever.</summary>
    [Fact]
    public async Task Leaving_does_not_wait_for_a_participant_that_arrived_after_it_entered()
    {
        FakeClient other = _world.NewClient();
        Task<IBarrierStay> entering = _world.NewClient().CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        IBarrierStay theirs = await other.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        IBarrierStay ours = await entering.WaitAsync(Hang.Limit);
        await theirs.DisposeAsync();
        await other.CreateAsync($"{Path}/0", default, new() { Kind = CreateKind.Ephemeral });

        await ours.LeaveAsync().AsTask().WaitAsync(Hang.Limit);

        Assert.Equal(["0", "ready"], (await RecipeWorld.ChildrenAsync(other, Path)).Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Steps))]
    public async Task A_connection_lost_at_each_step_holds_nobody_up(int step)
    {
        FakeClient one = _world.NewClient();
        FakeClient two = _world.NewClient();
        int taken = 0;
        one.Before = (_, path, _) => Lose(path);
        one.After = (_, path, _) => Lose(path);
        Task Lose(ZnodePath path) => taken++ == step
            ? throw new OutcomeUnknownException("The connection broke.", path)
            : Task.CompletedTask;

        Task<IBarrierStay> entering = one.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        IBarrierStay theirs = await two.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        IBarrierStay ours = await entering.WaitAsync(Hang.Limit);
        taken = 0;
        await Task.WhenAll(ours.LeaveAsync().AsTask(), theirs.LeaveAsync().AsTask()).WaitAsync(Hang.Limit);

        await RecipeWorld.UntilChildrenAsync(two, Path, 0);
    }

    /// <summary>
    /// Whoever has been inside with a participant waits for his znode to go. Were it back at once under the same name, nobody would see
    /// that it went: the one would wait for the other to leave, and he for somebody to enter.
    /// </summary>
    [Fact]
    public async Task With_another_session_a_participant_comes_by_another_name()
    {
        FakeClient one = _world.NewClient();
        FakeClient two = _world.NewClient();
        Task<IBarrierStay> entering = one.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        await RecipeWorld.UntilChildrenAsync(two, Path, 1);
        string earlier = Assert.Single(await RecipeWorld.ChildrenAsync(two, Path));
        one.ExpireSession();
        await RecipeWorld.UntilAsync(
            async () => await RecipeWorld.ChildrenAsync(two, Path) is [var name] && name != earlier, "the participant came back by another name");

        await using IBarrierStay stay = await two.CreateDoubleBarrier(Path, 2).EnterAsync();
        await using IBarrierStay other = await entering.WaitAsync(Hang.Limit);
    }

    /// <summary>Participants of Curator and kazoo have one name for all meetings, and may be back before we look again.</summary>
    [Theory]
    [InlineData("!lowest")]
    [InlineData("~highest")]
    public async Task Who_has_left_and_is_back_under_the_same_name_is_waited_for_no_longer(string name)
    {
        FakeClient one = _world.NewClient();
        FakeClient peer = _world.NewClient();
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

        Assert.Equal([name], _world.Tree.Children(Path).Where(static child => child != "ready"));
    }

    /// <summary>The two see each other and the door that participants left open who all died inside.</summary>
    [Fact]
    public async Task A_door_left_open_lets_nobody_in_before_all_are_there()
    {
        FakeClient one = _world.NewClient();
        FakeClient two = _world.NewClient();
        await one.CreateAsync($"{Path}/ready", default, new() { CreateParents = true });
        var both = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        one.Before = two.Before = (step, _, _) =>
        {
            if (_world.Tree.Children(Path).Count == 3)
                both.TrySetResult();
            return step == "children" ? both.Task : Task.CompletedTask;
        };

        Task<IBarrierStay>[] entering = [.. new[] { one, two }.Select(static client => client.CreateDoubleBarrier(Path, 3).EnterAsync().AsTask())];

        // Both have seen the door, and then they take it away.
        await both.Task.WaitAsync(Hang.Limit);
        await RecipeWorld.UntilChildrenAsync(_world.NewClient(), Path, 2);
        Assert.DoesNotContain(entering, static task => task.IsCompleted);

        await _world.NewClient().CreateDoubleBarrier(Path, 3).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await Task.WhenAll(entering).WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Who_gives_up_leaving_has_left_all_the_same()
    {
        FakeClient one = _world.NewClient();
        IDistributedDoubleBarrier barrier = one.CreateDoubleBarrier(Path, 2);
        Task<IBarrierStay>[] entering = [barrier.EnterAsync().AsTask(), barrier.EnterAsync().AsTask()];
        IBarrierStay[] stays = await Task.WhenAll(entering).WaitAsync(Hang.Limit);

        await Assert.ThrowsAsync<TimeoutException>(async () => await stays[0].LeaveAsync(TimeSpan.FromMilliseconds(50)));

        await RecipeWorld.UntilChildrenAsync(one, Path, 2);
        await stays[1].LeaveAsync().AsTask().WaitAsync(Hang.Limit);
        Assert.Empty(_world.Tree.Children(Path));
    }
}
