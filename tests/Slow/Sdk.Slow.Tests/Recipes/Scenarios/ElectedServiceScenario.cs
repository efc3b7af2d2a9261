using Coordination.Client;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>Two instances of an elected service. Each runs its work repeatedly, but never at the same time as the other.</summary>
internal sealed class ElectedServiceScenario : Scenario
{
    private const int Runs = 2;

    public override async Task MeanwhileAsync(Stage stage, CancellationToken over)
    {
        await using Instance competitor = await StartAsync(stage, stage.Others, async (term, stopping) =>
        {
            using IDisposable work = stage.CompetitorWork("elected", term.HandleLostToken);
            await Task.Delay(1, stopping);
        });
        await Task.Delay(Timeout.Infinite, over);
    }

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        var enough = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int runs = 0;
        await using Instance instance = await StartAsync(stage, stage.Client, async (term, stopping) =>
        {
            using IDisposable work = stage.Work("elected", term.HandleLostToken);
            if (await term.ConfirmAsync(stopping) && ++runs == Runs)
                enough.SetResult();
        });
        await enough.Task.WaitAsync(cancellationToken);
    }

    public override Task CheckAsync(Stage stage) => RecipeFixture.UntilChildrenAsync(stage.Others, $"{stage.Root}/elected", 0);

    private static async Task<Instance> StartAsync(Stage stage, ICoordinationClient client, Func<LeaderTerm, CancellationToken, Task> body)
    {
        var options = new ElectedServiceOptions { RestartDelay = TimeSpan.Zero };
        var instance = new Instance(body);
        instance.Attach(
            new LeaderLatch(RecipeContext.Of(client), stage.Root / "elected", options), NullLogger.Instance, TimeProvider.System, options);
        await instance.StartAsync(CancellationToken.None);
        return instance;
    }

    private sealed class Instance(Func<LeaderTerm, CancellationToken, Task> body) : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => body(term, stoppingToken);
    }
}
