using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>One server for the tests of a class. Its sessions never expire by themselves. Each test works under its own chroot.</summary>
public sealed class ServerFixture : IAsyncLifetime
{
    public EmbeddedServer Server { get; private set; } = null!;

    public static string NewChroot() => $"/{Guid.NewGuid():N}";

    /// <summary>Sets timeouts that are long enough for a client that uses the system clock.</summary>
    public static Action<CoordinationOptions> Options(string connectionString) => options =>
        (options.ConnectionString, options.SessionTimeout, options.OperationTimeout) = (connectionString, Hang.Limit, Hang.Limit);

    public static CoordinationClient Connect(string connectionString) => TestClient.Create(connectionString);

    public async ValueTask InitializeAsync() => Server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() });

    public ValueTask DisposeAsync() => Server.DisposeAsync();
}
