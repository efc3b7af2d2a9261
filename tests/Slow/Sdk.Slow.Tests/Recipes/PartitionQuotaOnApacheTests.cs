using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class PartitionQuotaOnApacheTests : PartitionQuotaContract
{
    protected override async Task<(IAsyncDisposable Server, CoordinationClient Client)> StartAsync()
    {
        Peers.Require(Peer.Apache);
        ApacheServer server = await ApacheServer.StartAsync(new()
        {
            SystemProperties = new Dictionary<string, string> { ["zookeeper.enforceQuota"] = "true" },
        });
        return (server, TestClient.Create(server.ConnectionString, clock: TimeProvider.System));
    }
}
