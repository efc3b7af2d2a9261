using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Closes a barrier, waits for it and opens it, while another client also waits.</summary>
internal sealed class BarrierScenario : Scenario
{
    private Task _waiting = Task.CompletedTask;

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        IDistributedBarrier gate = context.Client.CreateBarrier(context.Root / "gate");
        await gate.CloseAsync(cancellationToken);
        _waiting = context.Others.CreateBarrier(context.Root / "gate").WaitAsync(Hang.Limit, CancellationToken.None).AsTask();
        Task local = gate.WaitAsync(cancellationToken: cancellationToken).AsTask();
        await gate.OpenAsync(cancellationToken);
        await local;
    }

    public override async Task AfterwardsAsync(ScenarioContext context)
    {
        // A cancelled participant may have left the barrier closed. A barrier has no owner, so any client can open it.
        await context.Others.CreateBarrier(context.Root / "gate").OpenAsync();
        await _waiting;
    }

    public override async Task CheckAsync(ScenarioContext context) => Assert.Null(await context.Others.ExistsAsync(context.Root / "gate"));
}

/// <summary>Enters and leaves a double barrier together with another participant.</summary>
internal sealed class DoubleBarrierScenario : Scenario
{
    private volatile bool _otherComes;

    /// <summary>
    /// Waits for the participant under test, and then enters the barrier repeatedly, because a fault can make either side miss a round.
    /// </summary>
    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        await foreach (ChildrenView view in context.Others.WatchChildrenAsync(context.Root / "meeting", stop))
        {
            if (view.Current is { Names.Count: > 0 })
                break;
        }

        _otherComes = true;
        IDistributedDoubleBarrier meeting = context.Others.CreateDoubleBarrier(context.Root / "meeting", 2);
        while (true)
        {
            await using IBarrierStay stay = await meeting.EnterAsync(cancellationToken: stop);
            await stay.LeaveAsync(cancellationToken: stop);
        }
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        await using IBarrierStay stay = await context.Client.CreateDoubleBarrier(context.Root / "meeting", 2)
            .EnterAsync(cancellationToken: cancellationToken);
        Assert.True(_otherComes, "The barrier opened before the other participant entered.");
        await stay.LeaveAsync(cancellationToken: cancellationToken);
    }

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, $"{context.Root}/meeting", 0);
}
