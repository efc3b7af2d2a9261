using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;

namespace Coordination.Recipes.Tests;

/// <summary>A consumer that lacks a permission gets an error, and the item is not lost.</summary>
public sealed class QueueRejectionTests
{
    private const string Path = "/queues/refused";

    [Theory]
    [InlineData(true, Permissions.Read | Permissions.Delete)]
    [InlineData(false, Permissions.Read)]
    public async Task Denied_access_is_reported_and_the_worker_keeps_its_item(bool requeue, Permissions left)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using var client = FrozenTime.CreateClient(server.ConnectionString);
        IDistributedQueue queue = client.CreateQueue(Path);
        await queue.PutAsync("job"u8.ToArray());
        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        await client.SetAclAsync(Path, [new(left | Permissions.Admin, "world", "anyone")]);

        var refused = await Assert.ThrowsAsync<AccessDeniedException>(
            async () => await (requeue ? item.RequeueAsync() : item.CompleteAsync()));

        // The item is still in the queue and still locked by this worker.
        Assert.Equal(item.Path, refused.Path);
        Assert.Equal([item.Path.Name], await RecipeFixture.ChildrenAsync(client, Path));
        Assert.Equal([item.Path.Name], await RecipeFixture.ChildrenAsync(client, Path + "-locks"));
        await client.SetAclAsync(Path, Acl.Open);
        Assert.True(await item.CompleteAsync());
    }
}
