using Coordination.Protocol;
using Coordination.Testing;
using Xunit.Sdk;

namespace Coordination.Recipes.Tests;

internal static class ScenarioRunner
{
    /// <summary>
    /// Runs the scenario named <paramref name="recipe"/> once and checks the resulting state. <paramref name="fault"/> injects one fault
    /// and returns its description. The cancellation token is passed to the client under test.
    /// </summary>
    public static async Task RunAsync(string recipe, ScenarioContext context, Func<string> fault, CancellationToken cancellationToken = default)
    {
        string what = "";
        try
        {
            Scenario scenario = Scenario.All[recipe]();
            await scenario.PrepareAsync(context);
            using var stop = new CancellationTokenSource();
            Task others = Task.Run(() => scenario.RunCompetitorAsync(context, stop.Token), CancellationToken.None);
            what = fault();
            await RunWorkloadAsync(scenario, context, cancellationToken).WaitAsync(Hang.Limit, CancellationToken.None);

            // Cancelled requests may still be in flight.
            await context.Client.SyncAsync(context.Root, CancellationToken.None);
            await scenario.AfterwardsAsync(context);
            await stop.CancelAsync();
            await UntilCancelledAsync(others, stop.Token).WaitAsync(Hang.Limit, CancellationToken.None);
            await scenario.CheckAsync(context);
            await AssertNothingRemainsAsync(context);
            Assert.Empty(context.Sections.Faults);
        }
        catch (Exception e)
        {
            throw new XunitException($"{recipe}, {what}: {e.Message}", e);
        }
    }

    /// <summary>
    /// Returns at most <paramref name="places"/> evenly spaced positions from 1 to <paramref name="length"/>, including both ends.
    /// </summary>
    public static IEnumerable<int> Spread(int length, int places) => length <= places
        ? Enumerable.Range(1, length)
        : Enumerable.Range(0, places).Select(i => 1 + (i * (length - 1) / (places - 1)));

    private static Task RunWorkloadAsync(Scenario scenario, ScenarioContext context, CancellationToken cancellationToken) =>
        UntilCancelledAsync(Task.Run(() => scenario.RunWorkloadAsync(context, cancellationToken), CancellationToken.None), cancellationToken);

    private static async Task UntilCancelledAsync(Task task, CancellationToken cancellationToken)
    {
        try
        {
            await task;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The cancellation is expected.
        }
    }

    /// <summary>Waits until no ephemeral znode remains. The sessions are still open, so their expiry cannot hide a leak.</summary>
    private static async Task AssertNothingRemainsAsync(ScenarioContext context)
    {
        List<ZnodePath> left = [];
        await RecipeFixture.UntilAsync(
            async () =>
            {
                left.Clear();
                await FindAsync(context.Root);
                return left.Count == 0;
            },
            $"no ephemeral znode remains, but found {string.Join(", ", left)}");

        async Task FindAsync(ZnodePath path)
        {
            if (await context.Others.ExistsAsync(path) is { EphemeralOwner: not 0 })
                left.Add(path);
            foreach (string name in await RecipeFixture.ChildrenAsync(context.Others, path.Value))
                await FindAsync(path / name);
        }
    }
}
