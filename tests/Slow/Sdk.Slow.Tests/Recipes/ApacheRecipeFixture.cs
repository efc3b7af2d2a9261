using Coordination.Client;
using Coordination.Testing;

[assembly: AssemblyFixture(typeof(Coordination.Recipes.Tests.ApacheFixture))]

namespace Coordination.Recipes.Tests;

public sealed class ApacheFixture : IAsyncLifetime
{
    private int _fixtures;

    /// <summary>The server, or null if Apache is not installed.</summary>
    public ApacheServer? Server { get; private set; }

    /// <summary>The server's address, without a chroot.</summary>
    public string ConnectionString
    {
        get
        {
            Peers.Require(Peer.Apache);
            return Server!.ConnectionString;
        }
    }

    public async ValueTask InitializeAsync()
    {
        if (Peers.Has(Peer.Apache))
            Server = await ApacheServer.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (Server is not null)
            await Server.DisposeAsync();
    }

    /// <summary>Returns a chroot path that no other test uses.</summary>
    public string NextChroot() => $"/test-{Interlocked.Increment(ref _fixtures)}";
}

/// <summary>
/// A chroot on Apache's server. Clients connect through a proxy, so that a <see cref="SessionEnder"/> can read their session passwords.
/// </summary>
internal sealed class ApacheRecipeFixture(ApacheFixture fixture) : RecipeFixture
{
    private readonly List<CoordinationClient> _clients = [];
    private readonly string _chroot = fixture.NextChroot();
    private FaultProxy? _proxy;
    private SessionEnder? _ender;

    public override async Task<ICoordinationClient> ConnectAsync()
    {
        Peers.Require(Peer.Apache);
        if (_proxy is null)
        {
            await using var bare = CoordinationClient.Create(fixture.Server!.ConnectionString);
            await bare.CreateAsync(_chroot);
            _proxy = FaultProxy.Start(fixture.Server.ConnectionString);
            _ender = new(fixture.Server.ConnectionString, _proxy);
        }

        var client = CoordinationClient.Create(_proxy.ConnectionString + _chroot, static o => o.SessionTimeout = TimeSpan.FromSeconds(10));
        _clients.Add(client);
        await client.ConnectAsync();
        return client;
    }

    public override Task EndSessionAsync(ICoordinationClient client) => _ender!.EndAsync(client.Session.Id);

    public override async ValueTask DisposeAsync()
    {
        foreach (CoordinationClient client in _clients)
            await client.DisposeAsync();
        if (_proxy is not null)
            await _proxy.DisposeAsync();
    }
}
