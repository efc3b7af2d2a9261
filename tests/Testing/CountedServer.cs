using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Hosting;

namespace Coordination.Testing;

/// <summary>An in-process server that lets a test set a znode's sequence counter instead of creating two billion znodes.</summary>
public sealed class CountedServer : IAsyncDisposable
{
    private readonly TempDirectory _directory;
    private readonly ServerHost _host;

    private CountedServer(TempDirectory directory, ServerHost host)
    {
        _directory = directory;
        _host = host;
    }

    public string ConnectionString => _host.Endpoint.ToString();

    public static async Task<CountedServer> StartAsync()
    {
        var directory = new TempDirectory();
        CoordinationServerOptions options = new EmbeddedServerOptions().ToServerOptions(directory.Path, port: 0);
        return new(directory, await ServerHost.StartAsync(options, new ServerEnvironment(), CancellationToken.None));
    }

    /// <summary>Sets the sequence number that the znode's next sequential child gets. The number can only be increased.</summary>
    public Task SetNextNumberAsync(string path, int next) => _host.CallAsync((replica, _) =>
    {
        replica.State.Tree.RaiseParent(path + "/any", next, new Zxid(1));
        return true;
    });

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        _directory.Dispose();
    }
}
