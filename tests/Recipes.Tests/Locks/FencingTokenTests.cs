using Coordination.Client;

namespace Coordination.Recipes.Tests;

public sealed class FencingTokenTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_fencing_token_is_the_whole_zxid_and_therefore_rises_after_a_failover()
    {
        await using var fixture = new EnsembleFixture(output);
        ICoordinationClient client = await fixture.ConnectAsync();
        long before = await AcquireAsync(client, "/lock");

        await fixture.KillLeaderAsync();
        await client.SyncAsync("/", Cancellation);

        // The low 32 bits of a zxid start again with each leader.
        Assert.InRange(await AcquireAsync(client, "/lock"), before + 1, long.MaxValue);
    }

    private static async Task<long> AcquireAsync(ICoordinationClient client, string path)
    {
        await using IDistributedLockHandle handle = await client.CreateLock(path).AcquireAsync(cancellationToken: Cancellation);
        Assert.Equal((await client.ExistsAsync(handle.HolderPath!.Value, Cancellation))?.Czxid, handle.FencingToken);
        return handle.FencingToken;
    }
}
