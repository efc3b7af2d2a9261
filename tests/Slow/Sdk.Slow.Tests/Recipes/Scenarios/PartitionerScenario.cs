using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Joins a partitioner and takes a share of the partitions. After it leaves, the other member must own all of them again.
/// </summary>
internal sealed class PartitionerScenario : Scenario
{
    private static readonly string[] Partitions = ["a", "b", "c", "d"];

    public override Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop) => RunAsync(context, context.Others, context.CompetitorWork, stop);

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task running = RunAsync(context, context.Client, context.Work, enough.Token);
        await RecipeFixture.UntilAsync(
            () => running.IsCompleted || (HasHalf(context, "the client") && HasHalf(context, "the competitor")), "each member owns half");
        await enough.CancelAsync();
        await running;
    }

    public override Task AfterwardsAsync(ScenarioContext context) => RecipeFixture.UntilAsync(
        () => Task.FromResult(Array.TrueForAll(Partitions, partition => context.Sections.IsTaken(partition, "the competitor"))),
        "the competitor owns all partitions again");

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, $"{context.Root}/work/members", 0);

    private static Task RunAsync(
        ScenarioContext context, ICoordinationClient client, Func<string, CancellationToken, IDisposable> enter, CancellationToken cancellationToken) =>
        client.CreatePartitioner(context.Root / "work", Partitions).RunAsync(
            async (partition, ended) =>
            {
                using IDisposable work = enter(partition.Name, partition.Hold.HandleLostToken);
                await Task.Delay(Timeout.Infinite, ended);
            },
            cancellationToken);

    private static bool HasHalf(ScenarioContext context, string member) =>
        Partitions.Count(partition => context.Sections.IsTaken(partition, member)) == Partitions.Length / 2;
}
