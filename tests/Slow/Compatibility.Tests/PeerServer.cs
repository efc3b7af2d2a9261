using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

public enum PeerServerKind
{
    /// <summary>Coordination, in the test process.</summary>
    Embedded,

    /// <summary>Coordination, in its own process.</summary>
    Program,

    Apache,
}

/// <summary>An Apache or Coordination server, with a client.</summary>
internal sealed class PeerServer : IAsyncDisposable
{
    private readonly IAsyncDisposable _server;

    public PeerServer(IAsyncDisposable server, string connectionString)
    {
        _server = server;
        ConnectionString = connectionString;
        Client = CoordinationClient.Create(connectionString);
    }

    public string ConnectionString { get; }

    public CoordinationClient Client { get; }

    public EmbeddedServer? Embedded => _server as EmbeddedServer;

    /// <summary>The server's process, or null if it is embedded.</summary>
    public RunningProcess? Process => (_server as ServerProcess)?.Process;

    public static Task<PeerServer> StartAsync(bool apache) => StartAsync(apache ? PeerServerKind.Apache : PeerServerKind.Embedded);

    public static async Task<PeerServer> StartAsync(PeerServerKind kind)
    {
        if (kind == PeerServerKind.Embedded)
        {
            EmbeddedServer coordination = await EmbeddedServer.StartAsync();
            return new(coordination, coordination.ConnectionString);
        }

        ServerProcess server = kind == PeerServerKind.Apache ? await ApacheServer.StartAsync() : await CoordinationProcess.StartAsync();
        return new(server, server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        await _server.DisposeAsync();
    }
}
