using Coordination.Client;
using Coordination.Server;

namespace Coordination.Integrations.Tests;

/// <summary>One server for the tests of a class. Each test works under its own chroot.</summary>
public sealed class ServerFixture : IAsyncLifetime
{
    /// <summary>The limit for every wait, and for sessions and requests. It is reached only if a test fails.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public EmbeddedServer Server { get; private set; } = null!;

    public static string NewChroot() => $"/{Guid.NewGuid():N}";

    public static Action<CoordinationOptions> Options(string connectionString) => options =>
        (options.ConnectionString, options.SessionTimeout, options.OperationTimeout) = (connectionString, Patience, Patience);

    public static CoordinationClient Connect(string connectionString) => CoordinationClient.Create(connectionString, Options(connectionString));

    public async ValueTask InitializeAsync() => Server = await EmbeddedServer.StartAsync();

    public ValueTask DisposeAsync() => Server.DisposeAsync();
}
