using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;
using static Coordination.Server.Tests.Runtime.Persistence.DiskFullTests;

namespace Coordination.Server.Tests.Hosting;

/// <summary>The client's session deadline runs on the real clock, so this test runs alone.</summary>
[Collection(nameof(Slow.Tests.Exclusive))]
public sealed class FullDiskLockTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_lock_stays_held_while_the_disk_is_full()
    {
        FailingDisk disk = new() { Available = AmpleSpace };
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.DiskReserve = 16 << 20;
        options.DiskReserveCheckInterval = TimeSpan.FromMilliseconds(20);
        await using TestServer server = await TestServer.StartAsync(options, disk, TimeProvider.System);
        using RawClient other = await server.ConnectAsync();
        await using CoordinationClient client = CoordinationClient.Create(
            $"127.0.0.1:{server.Endpoint.Port}", static given => given.SessionTimeout = TimeSpan.FromSeconds(6));
        await using IDistributedLockHandle hold = await client.CreateLock("/lock").AcquireAsync(
            cancellationToken: TestContext.Current.CancellationToken);
        disk.Available = LowSpace;
        await WaitForValueAsync(server, "405 ");

        // The only transactions now are the client's heartbeats, five per session timeout. If those failed, the client would lose the lock
        // after three quarters of the timeout.
        long last = await LastAsync() + 5;
        await Eventually.HoldsAsync(
            async () => hold.HandleLostToken.IsCancellationRequested || await LastAsync() >= last, () => string.Join('\n', server.Log));
        Assert.True(await hold.ConfirmAsync(TestContext.Current.CancellationToken));
        disk.Available = AmpleSpace;
        await WaitForValueAsync(server, "406 ");

        async Task<long> LastAsync() => (await other.CallAsync(OpCode.Exists, new ExistsRequest("/", false))).Header.Zxid;
    }
}
