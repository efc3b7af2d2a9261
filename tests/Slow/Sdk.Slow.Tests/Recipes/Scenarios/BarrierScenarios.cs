using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Closes a barrier, waits for it and opens it, while another client also waits.</summary>
internal sealed class BarrierScenario : Scenario
{
    private Task _waiting = Task.CompletedTask;

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        IDistributedBarrier gate = stage.Client.CreateBarrier(stage.Root / "gate");
        await gate.CloseAsync(cancellationToken);
        _waiting = stage.Others.CreateBarrier(stage.Root / "gate").WaitAsync(Hang.Limit, CancellationToken.None).AsTask();
        Task ours = gate.WaitAsync(cancellationToken: cancellationToken).AsTask();
        await gate.OpenAsync(cancellationToken);
        await ours;
    }

    public override async Task AfterwardsAsync(Stage stage)
    {
        // A cancelled participant may have left the barrier closed. It has no owner, so any client can open it.
        await stage.Others.CreateBarrier(stage.Root / "gate").OpenAsync();
        await _waiting;
    }

    public override async Task CheckAsync(Stage stage) => Assert.Null(await stage.Others.ExistsAsync(stage.Root / "gate"));
}

/// <summary>Enters and leaves a double barrier together with another participant.</summary>
internal sealed class DoubleBarrierScenario : Scenario
{
    private volatile bool _otherComes;

    /// <summary>
    /// Waits for the first participant, and then enters the barrier repeatedly, because a fault may make either participant miss a round.
    /// </summary>
    public override async Task MeanwhileAsync(Stage stage, CancellationToken over)
    {
        await foreach (ChildrenView view in stage.Others.WatchChildrenAsync(stage.Root / "meeting", over))
        {
            if (view.Current is { Names.Count: > 0 })
                break;
        }

        _otherComes = true;
        IDistributedDoubleBarrier meeting = stage.Others.CreateDoubleBarrier(stage.Root / "meeting", 2);
        while (true)
        {
            await using IBarrierStay stay = await meeting.EnterAsync(cancellationToken: over);
            await stay.LeaveAsync(cancellationToken: over);
        }
    }

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        await using IBarrierStay stay = await stage.Client.CreateDoubleBarrier(stage.Root / "meeting", 2)
            .EnterAsync(cancellationToken: cancellationToken);
        Assert.True(_otherComes, "The barrier opened before the other participant entered.");
        await stay.LeaveAsync(cancellationToken: cancellationToken);
    }

    public override Task CheckAsync(Stage stage) => RecipeFixture.UntilChildrenAsync(stage.Others, $"{stage.Root}/meeting", 0);
}
