using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class UnansweredParentOnApacheTests : UnansweredParentContract
{
    public UnansweredParentOnApacheTests() => Peers.Require(Peer.Apache);

    protected override async Task<(IAsyncDisposable Server, string Address)> StartServerAsync()
    {
        ApacheServer server = await ApacheServer.StartAsync(new()
        {
            SystemProperties = new Dictionary<string, string> { ["znode.container.checkIntervalMs"] = "100" },
        });
        return (server, server.ConnectionString);
    }
}
