using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class QueuePutTests
{
    [Fact]
    public async Task Put_takes_a_token_as_its_second_argument()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using CoordinationClient client = TestClient.From(new() { ConnectionString = server.ConnectionString }, new());
        IDistributedQueue queue = client.CreateQueue("/mails");
        byte[] mail = [1];

        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await queue.PutAsync(mail, new CancellationToken(canceled: true)));
        await queue.PutAsync(mail, Cancellation);

        Assert.Equal(1, await queue.CountAsync(Cancellation));
    }
}
