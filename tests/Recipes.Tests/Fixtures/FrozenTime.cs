using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Creates servers and clients with frozen clocks, so that no session or request times out on a busy machine.</summary>
internal static class FrozenTime
{
    public static ValueTask<EmbeddedServer> StartServerAsync(EmbeddedServerOptions? options = null)
    {
        options ??= new();
        options.TimeProvider ??= new FakeTimeProvider();
        return EmbeddedServer.StartAsync(options, TestContext.Current.CancellationToken);
    }

    /// <param name="isStandard">
    /// Whether locks send only standard requests, as on Apache ZooKeeper. A server whose cleanup has a rate limit offers them nothing else.
    /// </param>
    public static ValueTask<EmbeddedServer> StartLockServerAsync(bool isStandard) =>
        StartServerAsync(isStandard ? new EmbeddedServerOptions { Configure = static options => options.ContainersPerMinute = 10_000 } : null);

    /// <summary>
    /// Creates a client with a frozen clock. Recipes still measure its operation timeout on their own clock, usually the system's.
    /// </summary>
    public static CoordinationClient CreateClient(string connectionString, Action<CoordinationOptions>? configure = null, TimeProvider? clock = null) =>
        TestClient.Create(connectionString, (static options => options.OperationTimeout = Hang.Limit) + configure, clock);
}
