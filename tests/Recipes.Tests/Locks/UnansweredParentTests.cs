using Coordination.Server;

namespace Coordination.Recipes.Tests;

public sealed class UnansweredParentTests : UnansweredParentContract
{
    protected override async Task<(IAsyncDisposable Server, string Address)> StartServerAsync()
    {
        // A server with a limited rate of deletions offers no queue entries.
        EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            Configure = static options => (options.ContainerCheckInterval, options.ContainersPerMinute) = (TimeSpan.FromMilliseconds(100), 100_000),
        });
        return (server, server.ConnectionString);
    }
}
