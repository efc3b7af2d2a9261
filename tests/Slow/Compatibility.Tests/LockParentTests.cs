using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Tests Curator and kazoo locks while their empty parent znodes are deleted: by a Coordination server, or by the Coordination client,
/// because Apache's server would delete empty containers only once a minute.
/// </summary>
public sealed class LockParentTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Locks_shared_with_Curator_and_kazoo_keep_working_when_their_parent_znodes_are_deleted_and_recreated(bool apache)
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(apache, Peer.Curator, Peer.Kazoo);
        (CoordinationClient client, RecipePeer curator, RecipePeer kazoo) = (fixture.Client, fixture[0], fixture[1]);

        // Curator and kazoo each create one lock parent. Then they queue under two more parents that the Coordination client creates.
        foreach ((RecipePeer peer, string name) in new[] { (curator, "curator"), (kazoo, "kazoo") })
        {
            Assert.Equal("taken", await peer.SendCommandAsync($"mutex-take /locks/by-{name}"));
            Assert.Null(await client.CreateLock($"/locks/by-{name}").TryAcquireAsync());
            Assert.Equal("given", await peer.SendCommandAsync($"mutex-give /locks/by-{name}"));

            IDistributedLockHandle held = await client.CreateLock($"/locks/held-by-{name}").AcquireAsync();
            Task<string> taking = peer.SendCommandAsync($"mutex-take /locks/held-by-{name}");
            await UntilAsync(async () => await client.CountDescendantsAsync($"/locks/held-by-{name}") == 2);
            await held.DisposeAsync();
            Assert.Equal("taken", await taking);
        }

        await Task.WhenAll(Enumerable.Range(0, 1000).Select(
            async i => await (await client.CreateLock($"/locks/tenants/{i % 100}/orders/{i}").AcquireAsync()).DisposeAsync()));
        await UntilAsync(async () => await client.ExistsAsync("/locks/tenants") is null);

        // Curator creates the lock parent as a container, so the server may already have deleted it.
        Assert.Equal(
            ["by-kazoo", "held-by-curator", "held-by-kazoo"], (await client.GetChildrenAsync("/locks")).Names.Where(static name => name != "by-curator"));
        foreach (RecipePeer peer in new[] { curator, kazoo })
        {
            Assert.Equal("taken", await peer.SendCommandAsync("mutex-take /locks/tenants/7/orders/7"));
            Assert.Null(await client.CreateLock("/locks/tenants/7/orders/7").TryAcquireAsync());
            Assert.Equal("given", await peer.SendCommandAsync("mutex-give /locks/tenants/7/orders/7"));
        }

        // A kazoo Lock object creates its parent znode only once. After that znode is deleted, only a new Lock object works.
        await using (await client.CreateLock("/locks/reused").AcquireAsync())
            Assert.Equal("False", await kazoo.SendCommandAsync("mutex-try-again /locks/reused"));
        await client.DeleteAsync("/locks/reused");
        Assert.StartsWith("NoNodeError", await kazoo.SendCommandAsync("mutex-try-again /locks/reused"), StringComparison.Ordinal);
        Assert.Equal("taken", await kazoo.SendCommandAsync("mutex-take /locks/reused"));
    }

    private static Task UntilAsync(Func<Task<bool>> condition) =>
        Eventually.HoldsAsync(condition, static () => "the znodes did not reach the expected state");
}
