using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>A Coordination server is killed and restarted while Curator 5.4, kazoo 2.8 and Coordination contend for one lock.</summary>
public sealed class ServerRestartTests
{
    private const string Path = "/lock";

    /// <summary>The session timeout in seconds. It is much longer than a server needs to start on a busy machine.</summary>
    private const int SessionTimeout = 30;

    [Fact]
    public async Task A_server_restart_preserves_the_lock_holder_and_the_order_of_the_waiters()
    {
        Peers.Require(Peer.Curator, Peer.Kazoo);
        await using CoordinationProcess server = await CoordinationProcess.StartAsync();
        await using RecipePeer curator = await RecipePeer.StartCuratorAsync(server.ConnectionString, SessionTimeout);
        await using RecipePeer kazoo = await RecipePeer.StartKazooAsync(server.ConnectionString, SessionTimeout);
        await using var client = CoordinationClient.Create(
            server.ConnectionString, static o => o.SessionTimeout = TimeSpan.FromSeconds(SessionTimeout));
        await client.CreateAsync(Path);
        IDistributedLock mutex = client.CreateLock(Path);
        IDistributedLockHandle? coordination = null;
        (Func<Task> Take, Func<Task> Give)[] all =
        [
            StepsOf(curator),
            StepsOf(kazoo),
            (async () => coordination = await mutex.AcquireAsync(Hang.Limit), async () => await coordination!.DisposeAsync()),
        ];

        // Each client is the holder during one restart and a waiter during the other two.
        for (int first = 0; first < all.Length; first++)
        {
            (Func<Task> Take, Func<Task> Give)[] line = [.. all[first..], .. all[..first]];
            List<Task> taking = [];
            foreach ((Func<Task> take, _) in line)
            {
                taking.Add(take());
                await client.WaitForChildrenAsync(Path, names => names?.Count == taking.Count);
            }

            await taking[0];
            IReadOnlyList<string> contenders = (await client.GetChildrenAsync(Path)).Names;

            await server.KillAsync();
            await server.RestartAsync();

            Assert.Equal(contenders, (await client.GetChildrenAsync(Path)).Names);
            Assert.Equal("3", await curator.SendCommandAsync($"children {Path}"));
            Assert.Equal("3", await kazoo.SendCommandAsync($"children {Path}"));
            for (int i = 0; i < line.Length; i++)
            {
                await taking[i];
                Assert.DoesNotContain(taking.Skip(i + 1), static later => later.IsCompleted);
                await line[i].Give();
            }

            await client.WaitForChildrenAsync(Path, static names => names?.Count == 0);
        }
    }

    private static (Func<Task> Take, Func<Task> Give) StepsOf(RecipePeer peer) => (
        async () => Assert.Equal("taken", await peer.SendCommandAsync($"mutex-take {Path}")),
        async () => Assert.Equal("given", await peer.SendCommandAsync($"mutex-give {Path}")));
}
