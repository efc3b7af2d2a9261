using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The behavior of barriers, tested against every kind of server.</summary>
public abstract class BarrierContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private const string Path = "/barriers/one";

    [Fact]
    public async Task A_closed_barrier_blocks_waiters_until_it_opens()
    {
        IDistributedBarrier local = _one.CreateBarrier(Path);
        IDistributedBarrier remote = _two.CreateBarrier(Path);
        await remote.WaitAsync().AsTask().WaitAsync(Hang.Limit);
        Assert.True(await local.CloseAsync());
        Assert.False(await remote.CloseAsync());
        await _two.SyncAsync(Path);
        Task waiting = remote.WaitAsync().AsTask();
        await Assert.ThrowsAsync<TimeoutException>(async () => await remote.WaitAsync(TimeSpan.FromMilliseconds(50)));
        Assert.False(waiting.IsCompleted);

        // The barrier's znode is persistent, so it outlives both sessions.
        await Fixture.EndSessionAsync(_one);
        await Fixture.EndSessionAsync(_two);
        await _one.SyncAsync(Path);
        Assert.False(waiting.IsCompleted);

        Assert.True(await local.OpenAsync());
        await waiting.WaitAsync(Hang.Limit);
        Assert.False(await local.OpenAsync());
    }

    [Fact]
    public async Task Entering_and_leaving_a_double_barrier_wait_for_all_participants()
    {
        const int participants = 3;
        IDistributedDoubleBarrier[] barriers = [.. new[] { _one, _two, _one }.Select(c => c.CreateDoubleBarrier(Path, participants))];
        for (int meeting = 0; meeting < 3; meeting++)
        {
            Task<IBarrierStay>[] entering = [.. barriers.Take(participants - 1).Select(static b => b.EnterAsync().AsTask())];
            await RecipeFixture.UntilChildrenAsync(_two, Path, participants - 1);
            Assert.DoesNotContain(entering, static e => e.IsCompleted);
            IBarrierStay last = await barriers[^1].EnterAsync().AsTask().WaitAsync(Hang.Limit);
            IBarrierStay[] others = await Task.WhenAll(entering).WaitAsync(Hang.Limit);

            Task[] leaving = [.. others.Select(static stay => stay.LeaveAsync().AsTask())];
            await RecipeFixture.UntilAsync(
                async () => (await RecipeFixture.ChildrenAsync(_two, Path)).Count <= participants, "the others are leaving");
            Assert.DoesNotContain(leaving, static l => l.IsCompleted);
            await last.LeaveAsync().AsTask().WaitAsync(Hang.Limit);
            await Task.WhenAll(leaving).WaitAsync(Hang.Limit);
            await RecipeFixture.UntilChildrenAsync(_two, Path, 0);
        }
    }

    [Fact]
    public async Task Leaving_a_double_barrier_also_waits_for_a_participant_that_entered_late()
    {
        IDistributedDoubleBarrier barrier = _one.CreateDoubleBarrier(Path, 2);
        IBarrierStay[] first = await Task.WhenAll(barrier.EnterAsync().AsTask(), barrier.EnterAsync().AsTask()).WaitAsync(Hang.Limit);
        IBarrierStay third = await barrier.EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await first[0].DisposeAsync();

        await Assert.ThrowsAsync<TimeoutException>(async () => await first[1].LeaveAsync(TimeSpan.Zero));

        // The barrier stays open while the third participant is inside, even though the first two have left.
        await RecipeFixture.UntilChildrenAsync(_one, Path, 2);
        IBarrierStay fourth = await barrier.EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await Assert.ThrowsAsync<TimeoutException>(async () => await third.LeaveAsync(TimeSpan.Zero));
        await fourth.LeaveAsync().AsTask().WaitAsync(Hang.Limit);
        await RecipeFixture.UntilChildrenAsync(_one, Path, 0);
    }

    [Fact]
    public async Task A_participant_that_times_out_or_loses_its_session_is_not_counted()
    {
        IDistributedDoubleBarrier local = _one.CreateDoubleBarrier(Path, 2);
        IDistributedDoubleBarrier remote = _two.CreateDoubleBarrier(Path, 2);
        await Assert.ThrowsAsync<TimeoutException>(async () => await local.EnterAsync(TimeSpan.FromMilliseconds(100)));
        await RecipeFixture.UntilChildrenAsync(_two, Path, 0);

        Task<IBarrierStay> entering = local.EnterAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(_two, Path, 1);
        string first = (await RecipeFixture.ChildrenAsync(_two, Path)).Single();
        await Fixture.EndSessionAsync(_one);
        await RecipeFixture.UntilAsync(
            async () => await RecipeFixture.ChildrenAsync(_two, Path) is [var name] && name != first, "the participant joins again");
        await using IBarrierStay stay = await remote.EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await using IBarrierStay other = await entering.WaitAsync(Hang.Limit);

        // A participant that loses its session inside the barrier does not block the others.
        Task leaving = stay.LeaveAsync().AsTask();
        await Fixture.EndSessionAsync(_one);
        await leaving.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_leftover_ready_znode_is_deleted_and_does_not_open_the_double_barrier()
    {
        await _two.CreateAsync(Path + "/ready", default, new() { CreateParents = true });
        await _one.SyncAsync(Path);
        Task<IBarrierStay> entering = _one.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask();
        await RecipeFixture.UntilAsync(async () => await _two.ExistsAsync(Path + "/ready") is null, "the ready znode is deleted");
        Assert.False(entering.IsCompleted);

        await using IBarrierStay stay = await _two.CreateDoubleBarrier(Path, 2).EnterAsync().AsTask().WaitAsync(Hang.Limit);
        await (await entering.WaitAsync(Hang.Limit)).DisposeAsync();
    }
}

public sealed class BarrierInMemoryTests() : BarrierContract(new FakeFixture());

public sealed class BarrierOnEmbeddedServerTests() : BarrierContract(new EmbeddedFixture());
