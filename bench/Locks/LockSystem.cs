using Coordination.Bench.Targets;
using Coordination.Client;
using Coordination.Recipes;
using Medallion.Threading.Postgres;
using Medallion.Threading.Redis;
using Npgsql;
using StackExchange.Redis;

namespace Coordination.Bench.Locks;

/// <summary>One client of a lock server, as one application instance would have.</summary>
/// <param name="AcquireAsync">Acquires the named lock. Disposing the result releases it.</param>
/// <param name="Close">Closes the client's connections.</param>
internal sealed record LockClient(Func<string, ValueTask<IAsyncDisposable>> AcquireAsync, Action Close);

/// <summary>A running lock server and the client library that is used with it, both with their default settings.</summary>
internal sealed class LockSystem(ServerProcess server, Func<LockClient> connect) : IDisposable
{
    public ServerProcess Server => server;

    /// <summary>The SDK on a Coordination or Apache ZooKeeper server.</summary>
    public static LockSystem Sdk(ServerProcess server) => new(server, () => Wrap(CoordinationClient.Create(server.EndPoint.ToString())));

    /// <summary>The SDK on an ensemble, with the clients spread over its members. The caller disposes the ensemble instead of the result.</summary>
    public static LockSystem Sdk(InitEnsemble ensemble)
    {
        int clients = 0;
        return new(ensemble.AwaitLeader(), () => Wrap(ensemble.Connect(ensemble.Servers[clients++ % ensemble.Servers.Count])));
    }

    /// <summary>Like the other overloads, for any build of the SDK. It uses TLS if the files are given.</summary>
    public static LockSystem Sdk(SdkBuild sdk, IReadOnlyList<ServerProcess> servers, string? authoritiesFile = null, string? certificateFile = null)
    {
        int clients = 0;
        return new(servers[0], () =>
        {
            (Func<string, ValueTask<IAsyncDisposable>> acquire, Action close) =
                sdk.Bind(Open)(servers[clients++ % servers.Count].EndPoint.ToString(), authoritiesFile, certificateFile);
            return new(acquire, close);
        });
    }

    /// <summary>DistributedLock.Redis. A durable server fsyncs every write.</summary>
    public static LockSystem Redis(bool isDurable, FsyncDelay? fsyncDelay = null)
    {
        ServerProcess server = PeerServers.Redis(isDurable, fsyncDelay);
        return new LockSystem(server, () =>
        {
            var connection = ConnectionMultiplexer.Connect(server.EndPoint.ToString());
            IDatabase database = connection.GetDatabase();
            return new LockClient(async name => await new RedisDistributedLock(name, database).AcquireAsync(), connection.Dispose);
        });
    }

    /// <summary>DistributedLock.Postgres, which uses advisory locks.</summary>
    public static LockSystem PostgreSql()
    {
        ServerProcess server = PeerServers.PostgreSql();
        return new LockSystem(server, () =>
        {
            // A distinct application name gives each client its own connection pool. Keep the pool size under the server's limit of 100.
            string connection = $"Host=127.0.0.1;Port={server.EndPoint.Port};Username=postgres;Maximum Pool Size=90;"
                + $"Application Name={Guid.NewGuid():N}";
            return new LockClient(
                async name => await new PostgresDistributedLock(new PostgresAdvisoryLockKey(name, allowHashing: true), connection).AcquireAsync(),
                NpgsqlConnection.ClearAllPools);
        });
    }

    public LockClient Connect() => connect();

    public void Dispose() => server.Dispose();

    private static (Func<string, ValueTask<IAsyncDisposable>> Acquire, Action Close) Open(string address, string? authoritiesFile, string? certificateFile)
    {
        LockClient client = Wrap(CoordinationClient.Create(address, options =>
            (options.Tls.Enabled, options.Tls.AuthoritiesFile, options.Tls.CertificateFile) = (certificateFile is not null, authoritiesFile, certificateFile)));
        return (client.AcquireAsync, client.Close);
    }

    private static LockClient Wrap(CoordinationClient client) =>
        new(async name => await client.CreateLock($"/locks/{name}").AcquireAsync(), client.Dispose);
}
