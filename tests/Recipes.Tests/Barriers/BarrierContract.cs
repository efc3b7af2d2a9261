using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>What barriers promise, on whatever server.</summary>
/// <param name="world">Where it runs.</param>
public abstract class BarrierContract(RecipeWorld world) : RecipeContract(world)
{
    private const string Path = "/barriers/one";

    [Fact]
    public async Task A_closed_gate_holds_everybody_back_until_it_opens()
    {
        IDistributedBarrier ours = _one.CreateBarrier(Path);
        IDistributedBarrier theirs = _two.CreateBarrier(Path);
        await theirs.WaitAsync().AsTask().WaitAsync(Hang.Limit);
        Assert.True(await ours.CloseAsync());
        Assert.False(await theirs.CloseAsync());
        await _two.SyncAsync(Path);
        Task waiting = theirs.WaitAsync().AsTask();
        await Assert.ThrowsAsync<TimeoutException>(async () => await theirs.WaitAsync(TimeSpan.FromMilliseconds(50)));
        Assert.False(waiting.IsCompleted);

        // The gate belongs to nobody's session.
        await World.EndSessionAsync(_one);
        await World.EndSessionAsync(_two);
        await _one.SyncAsync(Path);
        Assert.False(waiting.IsCompleted);

        Assert.True(await ours.OpenAsync());
        await waiting.WaitAsync(Hang.Limit);
        Assert.False(await ours.OpenAsync());
    }

    [Fact]
    public async Task Nobody_enters_before_all_are_there_and_nobody_leaves_before_all_have_finished()
    {
        const int participants = 3;
        IDistributedDoubleBarrier[] barriers = [.. new[] { _one, _two, _one }.Select(c => c.CreateDoubleBarrier(Path, participants))];
        for (int meeting = 0; meeting < 3; meeting++)
        {
            Task<IBarrierStay>[] entering = [.. barriers.Take(participants - 1).Select(static b => b.EnterAsync().AsTask())];
            await RecipeWorld.UntilChildrenAsync(_two, Path, participants - 1);
            Assert.DoesNotContain(entering, static e => e.IsCompleted);
            IBarrierStay last = await barriers[^1].EnterAsync().AsTask().WaitAsync(Hang.Limit);
            IBarrierStay[] others = await Task.WhenAll(entering).WaitAsync(Hang.Limit);

            Task[] leaving = [.. others.Select(static stay => stay.LeaveAsync().AsTask())];
            await RecipeWorld.UntilAsync(
                async () => (await RecipeWorld.ChildrenAsync(_two, Path)).Count <= participants, "the others are leaving");
            Assert.DoesNotContain(leaving, static l => l.IsCompleted);
            await last.LeaveAsync().AsTask().WaitAsync(Hang.Limit);
            await Task.WhenAll(leaving).WaitAsync(Hang.Limit);
            await RecipeWorld.UntilChildrenAsync(_two, Path, 0);
        }
    }

    [Fact]
    public async Task Who_gives_up_or_dies_is_not_counted()
    {
        IDistributedDoubleBarrier ours = _one.CreateDoubleBarrier(Path, 2);
        IDistributedDoubleBarrier theirs = _two.CreateDoubleBarrier(Path, 2);
        await Assert.ThrowsAsync<TimeoutException>(async () => await ours.EnterAsync(TimeSpan.FromMilliseconds(100)));
        await RecipeWorld.UntilChildrenAsync(_two, Path, 0);

        Task<IBarrierStay> entering = ours.EnterAsync().AsTask();
        await RecipeWorld.UntilChildrenAsync(_two, Path, 1);
        string first = (await RecipeWorld.ChildrenAsync(_two, Path)).Single();
        await World.EndSessionAsync(_one);
        await RecipeWorld.UntilAsync(
            async () => await RecipeWorld.ChildrenAsync(_two, Path) is [var name] && name != first, "the participant joins again");
        await using IBarrierStay stay = await theirs.EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await using IBarrierStay other = await entering.WaitAsync(Hang.Limit);

        // Whoever dies inside holds nobody up.
        Task leaving = stay.LeaveAsync().AsTask();
        await World.EndSessionAsync(_one);
        await leaving.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_door_left_open_by_the_dead_is_closed_again()
    {
        await _two.CreateAsync(Path + "/ready", default, new() { CreateParents = true });
        await _one.SyncAsync(Path);
        Task<IBarrierStay> entering = _one.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        await RecipeWorld.UntilAsync(async () => await _two.ExistsAsync(Path + "/ready") is null, "the door is closed");
        Assert.False(entering.IsCompleted);

        await using IBarrierStay stay = await _two.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await (await entering.WaitAsync(Hang.Limit)).DisposeAsync();
    }
}

public sealed class BarrierInMemoryTests() : BarrierContract(new FakeWorld());

public sealed class BarrierOnEmbeddedServerTests() : BarrierContract(new EmbeddedWorld());
