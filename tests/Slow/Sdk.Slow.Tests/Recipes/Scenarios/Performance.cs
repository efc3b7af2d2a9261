using Coordination.Protocol;
using Coordination.Testing;
using Xunit.Sdk;

namespace Coordination.Recipes.Tests;

/// <summary>Runs a <see cref="Scenario"/> once and checks the resulting state.</summary>
internal static class Performance
{
    /// <summary>
    /// Runs the scenario named <paramref name="recipe"/>. <paramref name="fault"/> injects one fault and returns its description. The
    /// cancellation token is passed to the participant.
    /// </summary>
    public static async Task RunAsync(string recipe, Stage stage, Func<string> fault, CancellationToken cancellationToken = default)
    {
        string what = "";
        try
        {
            Scenario scenario = Scenario.All[recipe]();
            await scenario.PrepareAsync(stage);
            using var over = new CancellationTokenSource();
            Task others = Task.Run(() => scenario.MeanwhileAsync(stage, over.Token), CancellationToken.None);
            what = fault();
            await PlayAsync(scenario, stage, cancellationToken).WaitAsync(Hang.Limit, CancellationToken.None);

            // Cancelled requests may still be in flight.
            await stage.Client.SyncAsync(stage.Root, CancellationToken.None);
            await scenario.AfterwardsAsync(stage);
            await over.CancelAsync();
            await UntilCancelledAsync(others, over.Token).WaitAsync(Hang.Limit, CancellationToken.None);
            await scenario.CheckAsync(stage);
            await NobodyIsLeftAsync(stage);
            Assert.Empty(stage.Sections.Faults);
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

    private static Task PlayAsync(Scenario scenario, Stage stage, CancellationToken cancellationToken) =>
        UntilCancelledAsync(Task.Run(() => scenario.PlayAsync(stage, cancellationToken), CancellationToken.None), cancellationToken);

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

    /// <summary>Waits until no ephemeral znode remains, although all sessions are still open.</summary>
    private static async Task NobodyIsLeftAsync(Stage stage)
    {
        List<ZnodePath> left = [];
        await RecipeFixture.UntilAsync(
            async () =>
            {
                left.Clear();
                await FindAsync(stage.Root);
                return left.Count == 0;
            },
            $"no ephemeral znode remains, but found {string.Join(", ", left)}");

        async Task FindAsync(ZnodePath path)
        {
            if (await stage.Others.ExistsAsync(path) is { EphemeralOwner: not 0 })
                left.Add(path);
            foreach (string name in await RecipeFixture.ChildrenAsync(stage.Others, path.Value))
                await FindAsync(path / name);
        }
    }
}
