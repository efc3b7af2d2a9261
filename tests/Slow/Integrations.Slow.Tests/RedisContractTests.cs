using Coordination.Integrations.Tests;
using Coordination.Integrations.Tests.Locks;
using Coordination.Testing;
using Medallion.Threading.Redis;
using StackExchange.Redis;

namespace Coordination.Integrations.Slow.Tests;

/// <summary>
/// Runs the adapter's contract tests against DistributedLock's Redis provider, to confirm that the tests expect the right behavior.
/// </summary>
public sealed class RedisContractTests(RedisContractTests.RedisFixture redis)
    : ProviderContract<RedisDistributedSynchronizationProvider>, IClassFixture<RedisContractTests.RedisFixture>, IAsyncLifetime
{
    protected override RedisDistributedSynchronizationProvider First => Provider(redis.Connections[0]);

    protected override RedisDistributedSynchronizationProvider Second => Provider(redis.Connections[1]);

    public async ValueTask InitializeAsync()
    {
        Peers.Require(Peer.Redis);
        await RevokeFirstAsync();
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    protected override Task RevokeFirstAsync() => redis.Connections[0].GetDatabase().ExecuteAsync("FLUSHDB");

    // Use a lease that outlasts any test, and extend it often so that a deleted Redis key is detected quickly.
    private static RedisDistributedSynchronizationProvider Provider(ConnectionMultiplexer connection) => new(
        connection.GetDatabase(),
        static options => options
            .Expiry(TimeSpan.FromMinutes(5))
            .MinValidityTime(TimeSpan.FromMinutes(2))
            .ExtensionCadence(TimeSpan.FromMilliseconds(200))
            .BusyWaitSleepTime(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(20)));

    /// <summary>A Redis server on loopback that stores nothing on disk, with two connections.</summary>
    public sealed class RedisFixture : IAsyncLifetime
    {
        private RunningProcess? _server;

        public List<ConnectionMultiplexer> Connections { get; } = [];

        public async ValueTask InitializeAsync()
        {
            if (!Peers.Has(Peer.Redis))
                return;

            int port = LoopbackPort.Free();
            _server = RunningProcess.Start(Peers.RedisServer, ["--bind", "127.0.0.1", "--port", $"{port}", "--save", ""]);
            await _server.WaitForTextAsync("Ready to accept connections", Hang.Limit);
            for (int i = 0; i < 2; i++)
            {
                Connections.Add(await ConnectionMultiplexer.ConnectAsync(
                    $"127.0.0.1:{port},allowAdmin=true,connectTimeout=60000,syncTimeout=60000,asyncTimeout=60000"));
            }
        }

        public async ValueTask DisposeAsync()
        {
            foreach (ConnectionMultiplexer connection in Connections)
                await connection.DisposeAsync();
            if (_server is not null)
                await _server.DisposeAsync();
        }
    }
}
