using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>
/// One Apache ZooKeeper server for the client's contract tests. The tests count the server's watches, so they run one at a time.
/// </summary>
public sealed class ApacheFixture : CoordinationServerFixture
{
    private ApacheServer? _server;

    public override string ConnectionString
    {
        get
        {
            Peers.Require(Peer.Apache);
            return _server!.ConnectionString;
        }
    }

    public override async ValueTask InitializeAsync()
    {
        // If Apache is not installed, reading ConnectionString skips or fails the calling test.
        if (Peers.Has(Peer.Apache))
            _server = await ApacheServer.StartAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
    }
}

[CollectionDefinition(nameof(ApacheFixture))]
public sealed class ApacheCollection : ICollectionFixture<ApacheFixture>;
