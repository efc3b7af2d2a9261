using Coordination.Client;
using Coordination.Server;

namespace Coordination.Recipes.Tests;

/// <param name="isStandard">See <see cref="FrozenTime.StartLockServerAsync"/>.</param>
internal sealed class EmbeddedFixture(bool isStandard = false) : RecipeFixture
{
    private readonly List<CoordinationClient> _clients = [];
    private EmbeddedServer? _server;

    public override async Task<ICoordinationClient> ConnectAsync()
    {
        _server ??= await FrozenTime.StartLockServerAsync(isStandard);
        var client = FrozenTime.CreateClient(_server.ConnectionString);
        _clients.Add(client);
        await client.ConnectAsync();
        return client;
    }

    public override async Task EndSessionAsync(ICoordinationClient client) => Assert.True(await _server!.ExpireSessionAsync(client.Session.Id));

    public override async ValueTask DisposeAsync()
    {
        foreach (CoordinationClient client in _clients)
            await client.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }
}
