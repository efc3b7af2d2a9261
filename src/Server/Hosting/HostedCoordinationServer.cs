using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using Coordination.Protocol;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Coordination.Server.Hosting;

/// <summary>
/// Whether the hosted server starts before the host's first client. This is not part of the server's options, because those of a server
/// that starts with its host can depend on stored configuration, and must not be read before it has loaded.
/// </summary>
internal sealed record HostedServerStart(bool IsEarly);

/// <summary>
/// Runs a server in a .NET generic host. The server starts before all other hosted services and stops after them. If the server fails, this
/// class stops the application.
/// </summary>
internal sealed class HostedCoordinationServer(IServiceProvider services, HostedServerStart? order = null)
    : IHostedLifecycleService, IHostedServer, IAsyncDisposable, IDisposable
{
    /// <summary>A member waits for its own name without limit, and its log can be held back for as long as a client waits for it.</summary>
    private static readonly TimeSpan EarlyStartWait = TimeSpan.FromMinutes(1);

    private readonly TaskCompletionSource<ServerHost> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [SuppressMessage("Usage", "CA2213:Disposable fields should be disposed", Justification = "It has no timer, and each disposal cancels it.")]
    private readonly CancellationTokenSource _abort = new();
    private bool _hasBegun;
    private volatile ServerHost? _server;
    private Watchdog? _watchdog;

    public ServerHost? Server => _server;

    /// <inheritdoc/>
    public bool StartsEarly => order is { IsEarly: true };

    /// <inheritdoc/>
    public string? StartProblem => _started.Task switch
    {
        { IsCompletedSuccessfully: true } => null,
        { Exception.InnerException: { } failure } => $"This application's own server failed to start: {failure.Message.TrimEnd('.')}.",
        _ when Volatile.Read(ref _hasBegun) => "This application's own server is still starting.",
        _ => "This application's own server starts only when the host does. If the client needs it, register it with startEarly: true.",
    };

    /// <summary>The application's own loggers must not be created before the stored configuration has loaded.</summary>
    private ILoggerFactory Loggers => (services.GetService<IStartupServices>() ?? services).GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;

    /// <inheritdoc/>
    [SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Resolving a client is synchronous.")]
    public void StartIfEarly()
    {
        if (!StartsEarly || !TryBegin())
            return;

        // Recovery must not count against the client's timeouts, or a large tree would fail every start.
        Task.WaitAny([_started.Task], EarlyStartWait);

        // A migration that runs beside a live instance finds the data in use, and needs only the client.
        if (_started.Task.Exception?.InnerException is { } failure)
            HostingLog.LogEarlyStartFailed(Loggers.CreateLogger("Coordination.Server"), failure.Message);
    }

    /// <inheritdoc/>
    Task IHostedServer.StartAsync(CancellationToken cancellationToken) => EnsureStartedAsync(cancellationToken);

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        // The generator starts the host during a build, which must not open a member's data or join its ensemble.
        if (BuildToolDetection.IsOpenApi)
            return;

        ServerHost server = await EnsureStartedAsync(cancellationToken);
        _ = StopHostWhenFaultedAsync(server, services.GetService<IHostApplicationLifetime>());
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => _server?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _abort.CancelAsync().ConfigureAwait(false);
        if (Volatile.Read(ref _hasBegun))
            await ((Task)_started.Task).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _watchdog?.Dispose();
        if (_server is not null)
            await _server.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Starts <see cref="DisposeAsync"/> without waiting, for a service provider that is disposed synchronously.</summary>
    public void Dispose() => _ = Task.Run(async () => await DisposeAsync(), CancellationToken.None);

    private static async Task StopHostWhenFaultedAsync(ServerHost server, IHostApplicationLifetime? lifetime)
    {
        await server.Faulted;

        // A service manager may not restart an application that reports success.
        if (Environment.ExitCode == 0)
            Environment.ExitCode = 1;
        lifetime?.StopApplication();
    }

    private async Task<ServerHost> EnsureStartedAsync(CancellationToken cancellationToken)
    {
        await using CancellationTokenRegistration abort = cancellationToken.Register(_abort.Cancel);
        TryBegin();
        return await _started.Task;
    }

    private bool TryBegin()
    {
        if (Interlocked.Exchange(ref _hasBegun, true))
            return false;

        _ = RunAsync();
        return true;
    }

    private async Task RunAsync()
    {
        try
        {
            // Resolve services on the caller's thread, which may hold locks of the container. Then leave its context, which it may block.
            CoordinationServerOptions options = services.GetRequiredService<IOptions<CoordinationServerOptions>>().Value;
            WatchedDisk disk = new(PhysicalDisk.Instance);
            _watchdog = new Watchdog(Loggers.CreateLogger("Coordination.Server"), disk.DescribeWait, end: null);
            ServerEnvironment environment = new() { Loggers = Loggers, Meters = services.GetService<IMeterFactory>(), Disk = disk, Watchdog = _watchdog };
            _server = await Task.Run(() => ServerHost.StartAsync(options, environment, _abort.Token), _abort.Token).ConfigureAwait(false);
            _watchdog.Start();
            _started.SetResult(_server);
        }
        catch (Exception e)
        {
            _started.SetException(e);
        }
    }
}
