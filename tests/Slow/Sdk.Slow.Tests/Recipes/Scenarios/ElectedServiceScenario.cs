using Coordination.Client;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>Two instances of an elected service. Each runs its work repeatedly, but never at the same time as the other.</summary>
internal sealed class ElectedServiceScenario : Scenario
{
    private const int Runs = 2;

    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        await using Instance competitor = await StartAsync(context, context.Others, async (term, stopping) =>
        {
            using IDisposable work = context.CompetitorWork("elected", term.HandleLostToken);
            await Task.Delay(1, stopping);
        });
        await Task.Delay(Timeout.Infinite, stop);
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        var enough = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int runs = 0;
        await using Instance instance = await StartAsync(context, context.Client, async (term, stopping) =>
        {
            using IDisposable work = context.Work("elected", term.HandleLostToken);
            if (await term.ConfirmAsync(stopping) && ++runs == Runs)
                enough.SetResult();
        });
        await enough.Task.WaitAsync(cancellationToken);
    }

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, $"{context.Root}/elected", 0);

    private static async Task<Instance> StartAsync(ScenarioContext context, ICoordinationClient client, Func<LeaderTerm, CancellationToken, Task> body)
    {
        var options = new ElectedServiceOptions { RestartDelay = TimeSpan.Zero };
        var instance = new Instance(body);
        instance.Attach(
            new LeaderLatch(RecipeContext.Of(client), context.Root / "elected", options), NullLogger.Instance, TimeProvider.System, options);
        await instance.StartAsync(CancellationToken.None);
        return instance;
    }

    private sealed class Instance(Func<LeaderTerm, CancellationToken, Task> body) : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => body(term, stoppingToken);
    }
}
