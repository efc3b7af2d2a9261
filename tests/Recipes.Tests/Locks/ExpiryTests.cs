using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>An application's unit test can simulate the loss of a lock without waiting for the session timeout.</summary>
public sealed class ExpiryTests
{
    [Fact]
    public async Task Session_expiry_always_cancels_HandleLostToken_and_frees_the_lock()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using var other = FrozenTime.CreateClient(server.ConnectionString);
        for (int round = 0; round < TestScale.Of(10, 100, 100); round++)
        {
            string path = $"/expiry/{round}";
            await using var client = FrozenTime.CreateClient(server.ConnectionString);
            await using IDistributedLockHandle handle = await client.CreateLock(path).AcquireAsync(cancellationToken: Cancellation);

            Assert.True(await server.ExpireSessionAsync(client.Session.Id, Cancellation));

            await using IDistributedLockHandle? next = await other.CreateLock(path).TryAcquireAsync(TimeSpan.Zero, Cancellation);
            Assert.NotNull(next);
            await RecipeFixture.UntilCancelledAsync(handle.HandleLostToken);
            Assert.True(next.FencingToken > handle.FencingToken);
        }
    }
}
