using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Joins a partitioner and takes a share of the partitions. After it leaves, the other member must own all of them again.
/// </summary>
internal sealed class PartitionerScenario : Scenario
{
    private static readonly string[] Partitions = ["a", "b", "c", "d"];

    public override Task MeanwhileAsync(Stage stage, CancellationToken over) => RunAsync(stage, stage.Others, stage.CompetitorWork, over);

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task running = RunAsync(stage, stage.Client, stage.Work, enough.Token);
        await RecipeFixture.UntilAsync(
            async () => running.IsCompleted || await IsDividedAsync(stage), "each member owns its share of the partitions");
        await enough.CancelAsync();
        await running;
    }

    public override Task AfterwardsAsync(Stage stage) => RecipeFixture.UntilAsync(
        () => Task.FromResult(Array.TrueForAll(Partitions, partition => stage.Sections.IsTaken(partition, "the competitor"))),
        "the competitor owns all partitions again");

    public override Task CheckAsync(Stage stage) => RecipeFixture.UntilChildrenAsync(stage.Others, $"{stage.Root}/work/members", 0);

    private static Task RunAsync(
        Stage stage, ICoordinationClient client, Func<string, CancellationToken, IDisposable> enter, CancellationToken cancellationToken) =>
        client.CreatePartitioner(stage.Root / "work", Partitions).RunAsync(
            async (partition, ended) =>
            {
                using IDisposable work = enter(partition.Name, partition.Hold.HandleLostToken);
                await Task.Delay(Timeout.Infinite, ended);
            },
            cancellationToken);

    private static async Task<bool> IsDividedAsync(Stage stage)
    {
        string[] members = [.. await RecipeFixture.ChildrenAsync(stage.Others, $"{stage.Root}/work/members")];
        return members.Length == 2 && Array.Exists(members, own => Array.TrueForAll(
            Partitions,
            partition => stage.Sections.IsTaken(
                partition, RendezvousHash.OwnerOf(members, partition) == own ? "the client" : "the competitor")));
    }
}
