using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>Joins a group, changes its member data and leaves, while another member stays.</summary>
internal sealed class GroupScenario : Scenario
{
    public override async Task MeanwhileAsync(Stage stage, CancellationToken over)
    {
        await using IPersistentNode other = GroupOf(stage.Others, stage).Join("other");
        await Task.Delay(Timeout.Infinite, over);
    }

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        IGroup group = GroupOf(stage.Client, stage);
        await using IPersistentNode member = group.Join("member", "1"u8.ToArray());
        await member.WaitUntilPresentAsync(cancellationToken);
        await member.SetAsync("2"u8.ToArray(), cancellationToken);
        await foreach (GroupView view in group.WatchAsync(cancellationToken))
        {
            if (view.Members is [{ Id: "member" } one, { Id: "other" }] && one.Data.Span.SequenceEqual("2"u8))
                break;
        }
    }

    public override Task AfterwardsAsync(Stage stage) => RecipeFixture.UntilAsync(
        async () => await GroupOf(stage.Others, stage).GetMembersAsync() is [{ Id: "other" }], "only the other member remains");

    public override Task CheckAsync(Stage stage) => RecipeFixture.UntilChildrenAsync(stage.Others, $"{stage.Root}/group", 0);

    private static IGroup GroupOf(ICoordinationClient client, Stage stage) => client.CreateGroup(stage.Root / "group");
}

/// <summary>Maintains a persistent node, changes it and disposes it.</summary>
internal sealed class PersistentNodeScenario(bool ephemeral) : Scenario
{
    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        await using IPersistentNode node = stage.Client.KeepNode(stage.Root / "kept", "1"u8.ToArray(), new() { Ephemeral = ephemeral });
        await node.WaitUntilPresentAsync(cancellationToken);
        await node.SetAsync("2"u8.ToArray(), cancellationToken);
        await RecipeFixture.UntilAsync(
            async () => (await stage.Others.TryGetAsync(node.Path, cancellationToken))?.Data.Span.SequenceEqual("2"u8) == true,
            "the znode has the updated data");
    }

    public override Task CheckAsync(Stage stage) => RecipeFixture.UntilChildrenAsync(stage.Others, stage.Root.Value, 0);
}

/// <summary>Maintains a znode with a time to live, which outlives its handle and is adopted by the next one.</summary>
internal sealed class TimeToLiveScenario : Scenario
{
    private static readonly PersistentNodeOptions Options = new() { TimeToLive = TimeSpan.FromHours(1) };

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        await using IPersistentNode node = stage.Client.KeepNode(stage.Root / "kept", "1"u8.ToArray(), Options);
        await node.WaitUntilPresentAsync(cancellationToken);
        await node.SetAsync("2"u8.ToArray(), cancellationToken);
        await RecipeFixture.UntilAsync(
            async () => (await stage.Others.TryGetAsync(node.Path, cancellationToken))?.Data.Span.SequenceEqual("2"u8) == true,
            "the znode has the updated data");
    }

    public override async Task CheckAsync(Stage stage)
    {
        ZnodePath path = stage.Root / "kept";
        ZnodeStat? left = await stage.Others.ExistsAsync(path);
        await using IPersistentNode next = stage.Others.KeepNode(path, "3"u8.ToArray(), Options);
        await next.WaitUntilPresentAsync();
        Znode kept = (await stage.Others.TryGetAsync(path))!;
        Assert.True(kept.Data.Span.SequenceEqual("3"u8));

        // A participant that was cancelled early may not have created the znode.
        if (left is { } stat)
            Assert.Equal(stat.Czxid, kept.Stat.Czxid);
    }
}

/// <summary>Registers, updates and deregisters a service instance.</summary>
internal sealed class RegistrationScenario : Scenario
{
    private static readonly ServiceInstance First = new() { Name = "stock", Id = "one", Address = "10.0.0.1", Port = 80 };
    private static readonly ServiceInstance Second = First with { Port = 81 };

    public override async Task PlayAsync(Stage stage, CancellationToken cancellationToken)
    {
        await using IServiceRegistration registration = stage.Client.RegisterService(First, stage.Root);
        await registration.UpdateAsync(Second, cancellationToken);
        IServiceDirectory directory = stage.Others.CreateServiceDirectory(stage.Root);
        await RecipeFixture.UntilAsync(
            async () => await directory.GetInstancesAsync("stock", cancellationToken) is [var found] && found == Second,
            "the updated instance is registered");
    }

    public override Task CheckAsync(Stage stage) => RecipeFixture.UntilChildrenAsync(stage.Others, $"{stage.Root}/stock", 0);
}
