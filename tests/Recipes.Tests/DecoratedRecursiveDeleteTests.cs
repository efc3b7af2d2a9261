using Coordination.Client;
using Coordination.Server;

namespace Coordination.Recipes.Tests;

/// <summary>The check that protects /zookeeper must know the chroot of a decorated client, even before that client connects.</summary>
public sealed class DecoratedRecursiveDeleteTests
{
    [Theory]
    [InlineData("", "/zookeeper/quota")]
    [InlineData("/zookeeper", "/quota")]
    [InlineData("/zookeeper/quota", "/shop")]
    public async Task A_recursive_delete_through_a_decorator_rejects_the_reserved_zookeeper_subtree(string chroot, string path)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient other = FrozenTime.CreateClient(server.ConnectionString);
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString + chroot);
        await other.CreateAsync("/zookeeper/quota/shop");

        await Assert.ThrowsAsync<ArgumentException>(async () => await ForwardingClient.Wrap(client).DeleteRecursiveAsync(path));

        Assert.NotNull(await other.ExistsAsync("/zookeeper/quota/shop"));
    }

    [Fact]
    public async Task A_recursive_delete_through_a_decorator_deletes_a_znode_named_zookeeper_under_a_chroot()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient other = FrozenTime.CreateClient(server.ConnectionString);
        await using CoordinationClient client = FrozenTime.CreateClient(server.ConnectionString + "/shop");
        await other.CreateOrSetAsync("/shop/zookeeper/a", "x");

        Assert.True(await ForwardingClient.Wrap(client).DeleteRecursiveAsync("/zookeeper"));

        Assert.Null(await other.ExistsAsync("/shop/zookeeper"));
    }
}
