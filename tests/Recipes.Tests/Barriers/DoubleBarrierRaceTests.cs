using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The barrier changes between a participant's listing and the transaction that rests on it.</summary>
public sealed class DoubleBarrierRaceTests : IAsyncDisposable
{
    private const string Path = "/barrier";
    private const string Ready = Path + "/ready";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_participant_whose_session_has_ended_does_not_open_the_round()
    {
        FakeClient partner = _fixture.NewClient();
        await partner.CreateAsync(Path + "/partner", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        IDistributedDoubleBarrier barrier = InterruptedBarrier(client =>
        {
            partner.ExpireSession();
            client.ExpireSession();
            return Task.CompletedTask;
        });

        await Assert.ThrowsAsync<TimeoutException>(() => barrier.EnterAsync(TimeSpan.Zero).AsTask());

        Assert.Null(_fixture.Tree.Find(Ready));
    }

    [Fact]
    public async Task A_late_participant_is_admitted_only_with_a_znode_that_the_others_can_wait_for()
    {
        await using IBarrierStay first = await _fixture.NewClient().CreateDoubleBarrier(Path, 1).EnterAsync();
        IDistributedDoubleBarrier barrier = InterruptedBarrier(_fixture.EndSessionAsync, participants: 1);

        await using IBarrierStay late = await barrier.EnterAsync(Hang.Limit);

        Assert.Equal(2, _fixture.Tree.Children(Path).Count(static name => name != "ready"));
    }

    [Fact]
    public async Task Closing_a_finished_round_does_not_close_the_next_one()
    {
        FakeClient partner = _fixture.NewClient();
        await partner.CreateAsync(Ready, default, new() { CreateParents = true });
        IBarrierStay? inside = null;
        long opened = 0;
        IDistributedDoubleBarrier barrier = InterruptedBarrier(async _ =>
        {
            inside = await partner.CreateDoubleBarrier(Path, 2).EnterAsync(Hang.Limit);
            opened = _fixture.Tree.Find(Ready)!.Stat.Czxid;
        });

        await using IBarrierStay slow = await barrier.EnterAsync(Hang.Limit);

        await using (inside)
            Assert.Equal(opened, _fixture.Tree.Find(Ready)?.Stat.Czxid);
    }

    private IDistributedDoubleBarrier InterruptedBarrier(Func<FakeClient, Task> beforeTransaction, int participants = 2)
    {
        FakeClient client = _fixture.NewClient();
        Task? interruption = null;
        client.Before = (step, _, _) => step == "multi" ? interruption ??= beforeTransaction(client) : Task.CompletedTask;
        return client.CreateDoubleBarrier(Path, participants);
    }
}
