using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class ReopenedGateTests
{
    private const string Path = "/barriers/again";

    [Fact]
    public async Task A_close_whose_reply_is_lost_does_not_close_a_barrier_that_was_opened_since()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        client.After = async (_, _, token) =>
        {
            client.After = null;
            Assert.True(await fixture.NewClient().CreateBarrier(Path).OpenAsync(token));
            throw new OutcomeUnknownException("The reply was lost.");
        };

        await Assert.ThrowsAsync<OutcomeUnknownException>(async () => await client.CreateBarrier(Path).CloseAsync());

        Assert.Null(fixture.Tree.Find(Path));
    }

    [Fact]
    public async Task A_close_that_never_arrived_is_repeated_although_another_barrier_was_closed()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        client.Before = async (step, _, token) =>
        {
            if (step == "create" && await fixture.NewClient().CreateBarrier("/barriers/other").CloseAsync(token))
                throw new OutcomeUnknownException("The request was lost.");
        };

        Assert.True(await client.CreateBarrier(Path).CloseAsync());
    }

    [Fact]
    public async Task A_close_that_never_arrived_is_repeated()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        int creates = 0;
        client.Before = (step, _, _) =>
            step == "create" && ++creates % 2 == 1 ? throw new OutcomeUnknownException("The request was lost.") : Task.CompletedTask;
        IDistributedBarrier gate = client.CreateBarrier(Path);

        Assert.True(await gate.CloseAsync());
        Assert.True(await gate.OpenAsync());
        Assert.True(await gate.CloseAsync());
    }

    [Fact]
    public async Task A_waiter_passes_a_barrier_that_opened_and_closed_while_the_waiter_was_disconnected()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var client = FrozenTime.CreateClient(proxy.ConnectionString);
        await using var keeper = FrozenTime.CreateClient(server.ConnectionString);
        IDistributedBarrier gate = keeper.CreateBarrier(Path);
        await gate.CloseAsync();
        Task waiting = client.CreateBarrier(Path).WaitAsync().AsTask();
        await RecipeFixture.UntilAsync(
            async () => (await FourLetterWord.SendCommandAsync(server.Port, "mntr")).Contains("zk_watch_count\t1\n", StringComparison.Ordinal),
            "the barrier is watched");

        // Responses arrive in order, so the waiter's earlier requests are complete when this read returns.
        await client.ExistsAsync(Path);
        proxy.RefusesConnections = true;
        proxy.CutAll();
        Assert.True(await gate.OpenAsync());
        Assert.True(await gate.CloseAsync());
        proxy.RefusesConnections = false;

        await waiting.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_waiter_passes_a_barrier_that_opened_and_closed_while_the_waiter_had_no_session()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        IDistributedBarrier gate = fixture.NewClient().CreateBarrier(Path);
        await gate.CloseAsync();
        var waits = new SemaphoreSlim(0);
        var closedAgain = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int begun = 0;
        int checks = 0;
        client.Before = async (step, _, _) =>
        {
            if (step == "wait" && ++begun == 2)
            {
                await gate.OpenAsync(CancellationToken.None);
                await gate.CloseAsync(CancellationToken.None);
                closedAgain.SetResult();
            }

            if (step == "wait")
                waits.Release();
            if (step == "exists" && ++checks == 2)
                await closedAgain.Task;
        };
        Task waiting = client.CreateBarrier(Path).WaitAsync().AsTask();
        Assert.True(await waits.WaitAsync(Hang.Limit));

        client.ExpireSession();

        await waiting.WaitAsync(Hang.Limit);
    }
}
