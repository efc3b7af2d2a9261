using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;

namespace Coordination.Recipes.Tests;

/// <summary>A consumer that may do less than a producer is told so, and no item is lost for it.</summary>
public sealed class QueueRefusalTests
{
    private const string Path = "/queues/refused";

    [Theory]
    [InlineData(true, Permissions.Read | Permissions.Delete)]
    [InlineData(false, Permissions.Read)]
    public async Task What_the_server_refuses_is_no_lost_lock(bool requeue, Permissions left)
    {
        await using EmbeddedServer server = await Frozen.StartServerAsync();
        await using var client = Frozen.CreateClient(server.ConnectionString);
        IDistributedQueue queue = client.CreateQueue(Path);
        await queue.PutAsync("job"u8.ToArray());
        await using IAsyncEnumerator<IQueueItem> items = queue.TakeAsync().GetAsyncEnumerator();
        IQueueItem item = await items.NextItemAsync();
        await client.SetAclAsync(Path, [new(left | Permissions.Admin, "world", "anyone")]);

        var refused = await Assert.ThrowsAsync<AccessDeniedException>(
            async () => await (requeue ? item.RequeueAsync() : item.CompleteAsync()));

        // It is where it was, and still this worker's, who can do what he may.
        Assert.Equal(item.Path, refused.Path);
        Assert.Equal([item.Path.Name], await RecipeWorld.ChildrenAsync(client, Path));
        Assert.Equal([item.Path.Name], await RecipeWorld.ChildrenAsync(client, Path + "-locks"));
        await client.SetAclAsync(Path, Acl.Open);
        Assert.True(await item.CompleteAsync());
    }
}
