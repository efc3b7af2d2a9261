using Coordination.Protocol;
using Coordination.Testing;
using Xunit.Sdk;

namespace Coordination.Recipes.Tests;

/// <summary>Plays a <see cref="Scenario"/> once and looks at what is left.</summary>
internal static class Performance
{
    /// <summary>Plays it.</summary>
    /// <param name="recipe">The scenario's name.</param>
    /// <param name="stage">Where.</param>
    /// <param name="fault">Arranges for the fault; says what it will be.</param>
    /// <param name="cancellationToken">Given to the participant.</param>
    /// <returns>A task.</returns>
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

            // What was cancelled may still be on its way.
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

    /// <summary>Chooses places evenly over a length, the first and the last among them.</summary>
    /// <param name="length">The length.</param>
    /// <param name="places">How many places at most.</param>
    /// <returns>Their numbers, from 1.</returns>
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
            // As it should be.
        }
    }

    /// <summary>No znode of a session stays, though all sessions live on.</summary>
    private static async Task NobodyIsLeftAsync(Stage stage)
    {
        List<ZnodePath> left = [];
        await RecipeWorld.UntilAsync(
            async () =>
            {
                left.Clear();
                await FindAsync(stage.Root);
                return left.Count == 0;
            },
            $"no session's znode is left, but there is {string.Join(", ", left)}");

        async Task FindAsync(ZnodePath path)
        {
            if (await stage.Others.ExistsAsync(path) is { EphemeralOwner: not 0 })
                left.Add(path);
            foreach (string name in await RecipeWorld.ChildrenAsync(stage.Others, path.Value))
                await FindAsync(path / name);
        }
    }
}
