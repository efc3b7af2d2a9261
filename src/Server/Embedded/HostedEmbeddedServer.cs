using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Coordination.Protocol;
using Coordination.Server.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Coordination.Server.Embedded;

/// <summary>
/// Runs an embedded server in a .NET generic host, and supplies its address to the clients registered in that host. This class closes those
/// clients before it stops the server, regardless of registration order. Otherwise their sessions would stay open in the server's saved
/// data.
/// </summary>
internal sealed class HostedEmbeddedServer(IOptions<EmbeddedServerOptions> options, IServiceProvider services, IMeterFactory? meters = null)
    : IHostedLifecycleService, IEmbeddedEndpoint, IAsyncDisposable, IDisposable
{
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConditionalWeakTable<IAsyncDisposable, object> _clients = [];
    private readonly Lazy<bool> _authenticates = new(() => options.Value.Authenticates());
    private readonly ILoggerFactory _loggers =
        (services.GetService<IStartupServices>() ?? services).GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;
    private EmbeddedServer? _server;
    private int _isStarted;
    private volatile bool _isIsolated;

    public EmbeddedServer? Server => _server;

    /// <inheritdoc/>
    public bool IsPerHost => true;

    /// <inheritdoc/>
    public bool Authenticates => !_isIsolated && _authenticates.Value;

    /// <inheritdoc/>
    public bool IsTemporary => _isIsolated || options.Value.DataDirectory is null;

    /// <inheritdoc/>
    public Task Ready => _ready.Task;

    /// <inheritdoc/>
    public string ConnectionString => _server?.ConnectionString ?? throw new InvalidOperationException("The embedded server is not ready yet.");

    /// <inheritdoc/>
    public void Attach(IAsyncDisposable client) => _clients.AddOrUpdate(client, this);

    /// <inheritdoc/>
    public void EnsureStarted() => StartOnce(CancellationToken.None);

    /// <inheritdoc/>
    public void Isolate() => _isIsolated = true;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (_isIsolated)
            return Task.CompletedTask;

        StartOnce(cancellationToken);
        return Ready;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (_server is null)
            return;
        await CloseClientsAsync(cancellationToken).ConfigureAwait(false);
        await _server.StopAsync(cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        // Mark the server as started, so that it cannot be started after disposal.
        if (Interlocked.Exchange(ref _isStarted, 1) == 0)
            _ready.TrySetException(new ObjectDisposedException(nameof(EmbeddedServer), "The host was disposed before its server started."));
        await Ready.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_server is null)
            return;
        await CloseClientsAsync(CancellationToken.None).ConfigureAwait(false);
        await _server.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Starts <see cref="DisposeAsync"/> without waiting, for a service provider that is disposed synchronously.</summary>
    public void Dispose() => _ = Task.Run(async () => await DisposeAsync());

    // Starts on the thread pool, because the caller may block its synchronization context while it waits for the server.
    private void StartOnce(CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isStarted, 1) == 0)
            _ = Task.Run(() => RunAsync(cancellationToken), CancellationToken.None);
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            ServerEnvironment environment = new() { Loggers = options.Value.LoggerFactory ?? _loggers, Meters = meters };
            _server = await EmbeddedServer.StartAsync(_isIsolated ? new() : options.Value, environment, cancellationToken);
            _ready.TrySetResult();
        }
        catch (Exception e)
        {
            _ready.TrySetException(e);
            return;
        }

        await _server.Faulted;

        // Resolving the lifetime creates the application's loggers, which must wait for the stored configuration.
        services.GetService<IHostApplicationLifetime>()?.StopApplication();
    }

    // Runs after the application's hosted services have stopped, so they no longer need the clients to release distributed locks.
    private async Task CloseClientsAsync(CancellationToken cancellationToken)
    {
        Task closed = Task.WhenAll(_clients.Select(static client => CloseAsync(client.Key)));
        await closed.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task CloseAsync(IAsyncDisposable client) => await client.DisposeAsync().ConfigureAwait(false);
}
