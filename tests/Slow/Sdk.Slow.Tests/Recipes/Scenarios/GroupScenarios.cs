using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>Joins a group, updates its member data and leaves, while another member stays in the group.</summary>
internal sealed class GroupScenario : Scenario
{
    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        await using IPersistentNode other = GroupOf(context.Others, context).Join("other");
        await Task.Delay(Timeout.Infinite, stop);
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        IGroup group = GroupOf(context.Client, context);
        await using IPersistentNode member = group.Join("member", "1"u8.ToArray());
        await member.WaitUntilPresentAsync(cancellationToken);
        await member.SetAsync("2"u8.ToArray(), cancellationToken);
        await foreach (GroupView view in group.WatchAsync(cancellationToken))
        {
            if (view.Members is [{ Id: "member" } one, { Id: "other" }] && one.Data.Span.SequenceEqual("2"u8))
                break;
        }
    }

    public override Task AfterwardsAsync(ScenarioContext context) => RecipeFixture.UntilAsync(
        async () => await GroupOf(context.Others, context).GetMembersAsync() is [{ Id: "other" }], "only the other member remains");

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, $"{context.Root}/group", 0);

    private static IGroup GroupOf(ICoordinationClient client, ScenarioContext context) => client.CreateGroup(context.Root / "group");
}

/// <summary>Maintains a persistent node, changes it and disposes it.</summary>
internal sealed class PersistentNodeScenario(bool ephemeral) : Scenario
{
    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        await using IPersistentNode node = context.Client.KeepNode(context.Root / "kept", "1"u8.ToArray(), new() { Ephemeral = ephemeral });
        await node.WaitUntilPresentAsync(cancellationToken);
        await node.SetAsync("2"u8.ToArray(), cancellationToken);
        await RecipeFixture.UntilAsync(
            async () => (await context.Others.TryGetAsync(node.Path, cancellationToken))?.Data.Span.SequenceEqual("2"u8) == true,
            "the znode has the updated data");
    }

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, context.Root.Value, 0);
}

/// <summary>
/// Maintains a TTL znode through one recipe instance and then a second. The znode must outlive the first, and the second must take it over.
/// </summary>
internal sealed class TimeToLiveScenario : Scenario
{
    private static readonly PersistentNodeOptions Options = new() { TimeToLive = TimeSpan.FromHours(1) };

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        await using IPersistentNode node = context.Client.KeepNode(context.Root / "kept", "1"u8.ToArray(), Options);
        await node.WaitUntilPresentAsync(cancellationToken);
        await node.SetAsync("2"u8.ToArray(), cancellationToken);
        await RecipeFixture.UntilAsync(
            async () => (await context.Others.TryGetAsync(node.Path, cancellationToken))?.Data.Span.SequenceEqual("2"u8) == true,
            "the znode has the updated data");
    }

    public override async Task CheckAsync(ScenarioContext context)
    {
        ZnodePath path = context.Root / "kept";
        ZnodeStat? left = await context.Others.ExistsAsync(path);
        await using IPersistentNode next = context.Others.KeepNode(path, "3"u8.ToArray(), Options);
        await next.WaitUntilPresentAsync();
        Znode kept = (await context.Others.TryGetAsync(path))!;
        Assert.True(kept.Data.Span.SequenceEqual("3"u8));

        // A participant that was cancelled early may not have created the znode.
        if (left is { } stat)
            Assert.Equal(stat.Czxid, kept.Stat.Czxid);
    }
}

internal sealed class RegistrationScenario : Scenario
{
    private static readonly ServiceInstance First = new() { Name = "stock", Id = "one", Address = "10.0.0.1", Port = 80 };
    private static readonly ServiceInstance Second = First with { Port = 81 };

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        await using IServiceRegistration registration = context.Client.RegisterService(First, context.Root);
        await registration.UpdateAsync(Second, cancellationToken);
        IServiceDirectory directory = context.Others.CreateServiceDirectory(context.Root);
        await RecipeFixture.UntilAsync(
            async () => await directory.GetInstancesAsync("stock", cancellationToken) is [var found] && found == Second,
            "the updated instance is registered");
    }

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, $"{context.Root}/stock", 0);
}
