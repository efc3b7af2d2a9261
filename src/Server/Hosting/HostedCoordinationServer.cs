using System.Diagnostics.Metrics;
using Coordination.Protocol;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Coordination.Server.Hosting;

/// <summary>
/// Runs a server in a .NET generic host. The server starts before all other hosted services and stops after them. If the server fails, this
/// class stops the application.
/// </summary>
internal sealed class HostedCoordinationServer(
    IOptions<CoordinationServerOptions> options, ILoggerFactory? loggers = null, IHostApplicationLifetime? lifetime = null,
    IMeterFactory? meters = null)
    : IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    private readonly ILoggerFactory _loggers = loggers ?? NullLoggerFactory.Instance;
    private ServerHost? _server;
    private Watchdog? _watchdog;

    public ServerHost? Server => _server;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        // The generator starts the host during a build, which must not open a member's data or join its ensemble.
        if (BuildToolDetection.IsOpenApi)
            return;

        WatchedDisk disk = new(PhysicalDisk.Instance);
        _watchdog = new Watchdog(_loggers.CreateLogger("Coordination.Server"), disk.DescribeWait, end: null);
        ServerEnvironment environment = new() { Loggers = _loggers, Meters = meters, Disk = disk, Watchdog = _watchdog };
        _server = await ServerHost.StartAsync(options.Value, environment, cancellationToken);
        _watchdog.Start();
        _ = StopHostWhenFaultedAsync(_server);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => _server?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _watchdog?.Dispose();
        return _server?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    /// <summary>Starts <see cref="DisposeAsync"/> without waiting, for a service provider that is disposed synchronously.</summary>
    public void Dispose() => _ = Task.Run(async () => await DisposeAsync());

    private async Task StopHostWhenFaultedAsync(ServerHost server)
    {
        await server.Faulted;

        // A service manager may not restart an application that reports success.
        if (Environment.ExitCode == 0)
            Environment.ExitCode = 1;
        lifetime?.StopApplication();
    }
}
