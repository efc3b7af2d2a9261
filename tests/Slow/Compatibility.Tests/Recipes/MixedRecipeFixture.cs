using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>An Apache or Coordination server, a Coordination client, and the Curator or kazoo processes (peers) that a test uses.</summary>
internal sealed class MixedRecipeFixture : IAsyncDisposable
{
    private readonly PeerServer _server;
    private readonly List<RecipePeer> _peers = [];

    private MixedRecipeFixture(PeerServer server) => _server = server;

    public CoordinationClient Client => _server.Client;

    public static Task<MixedRecipeFixture> SetAsync(bool apache, params Peer[] peers) =>
        SetAsync(apache ? PeerServerKind.Apache : PeerServerKind.Embedded, peers);

    /// <summary>Starts the server, the client and the peers. The test is skipped if a peer is not installed.</summary>
    public static async Task<MixedRecipeFixture> SetAsync(PeerServerKind kind, params Peer[] peers)
    {
        foreach (Peer peer in peers)
            Peers.Require(peer);

        var fixture = new MixedRecipeFixture(await PeerServer.StartAsync(kind));
        foreach (Peer peer in peers)
        {
            fixture._peers.Add(await fixture.StartAsync(peer));
        }

        return fixture;
    }

    public FaultProxy StartProxy() => FaultProxy.Start(_server.ConnectionString);

    /// <summary>Starts another peer, which connects through a proxy.</summary>
    public async Task<RecipePeer> AddAsync(Peer peer, FaultProxy proxy)
    {
        Peers.Require(peer);
        _peers.Add(await StartAsync(peer, proxy.ConnectionString));
        return _peers[^1];
    }

    /// <summary>Returns a peer by the order in which the peers were started.</summary>
    public RecipePeer this[int index] => _peers[index];

    /// <summary>
    /// Kills a peer and starts a replacement. The embedded server expires the old session immediately. Apache's server waits for the
    /// session timeout.
    /// </summary>
    public async Task ReplaceAsync(int index, Peer peer)
    {
        long session = await _peers[index].KillAsync();
        if (_server.Embedded is { } embedded)
            await embedded.ExpireSessionAsync(session);
        await _peers[index].DisposeAsync();
        _peers[index] = await StartAsync(peer);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RecipePeer peer in _peers)
            await peer.DisposeAsync();
        await _server.DisposeAsync();
    }

    private Task<RecipePeer> StartAsync(Peer peer) => StartAsync(peer, _server.ConnectionString);

    private Task<RecipePeer> StartAsync(Peer peer, string connectionString) => peer == Peer.Curator
        ? RecipePeer.StartCuratorAsync(connectionString, options: _server.PeerOptions)
        : RecipePeer.StartKazooAsync(connectionString, options: _server.PeerOptions);
}
