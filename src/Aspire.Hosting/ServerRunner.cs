using System.Net.Sockets;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Eventing;
using Coordination.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Coordination.Aspire.Hosting;

/// <summary>Runs the server of one resource in the AppHost's process, and reports its state to Aspire.</summary>
internal sealed class ServerRunner : IHostedLifecycleService, IHealthCheck, IAsyncDisposable
{
    private readonly CoordinationResource _resource;
    private readonly ServerAddress _address;
    private readonly IServiceProvider _services;
    private readonly ResourceNotificationService _notifications;
    private readonly IDistributedApplicationEventing _eventing;
    private readonly ILogger _logger;
    private readonly ILoggerFactory _loggers;
    private readonly SemaphoreSlim _transition = new(1, 1);
    private TemporaryData? _temporary;
    private DashboardHost? _dashboard;
    private volatile EmbeddedServer? _server;
    private bool _hasRun;
    private bool _isDisposed;

    public ServerRunner(CoordinationResource resource, ServerAddress address, IServiceProvider services)
    {
        _resource = resource;
        _address = address;
        _services = services;
        _notifications = services.GetRequiredService<ResourceNotificationService>();
        _eventing = services.GetRequiredService<IDistributedApplicationEventing>();
        _logger = services.GetRequiredService<ResourceLoggerService>().GetLogger(resource);
        _loggers = LoggerFactory.Create(logging => logging.AddProvider(new ResourceLoggerProvider(_logger)));
    }

    /// <summary>Starts the server unless it is running.</summary>
    /// <returns>The reason why it did not start, or null.</returns>
    public async Task<Exception?> StartServerAsync(CancellationToken cancellationToken)
    {
        try
        {
            // While this event is published, Aspire waits for the resources that this resource depends on.
            if (_server is null)
                await _eventing.PublishAsync(new BeforeResourceStartedEvent(_resource, _services), cancellationToken);
            if (await TryStartAsync(cancellationToken))
                await _eventing.PublishAsync(new ConnectionStringAvailableEvent(_resource, _services), cancellationToken);
            return null;
        }
        catch (Exception e) when (_server is null)
        {
            if (!cancellationToken.IsCancellationRequested)
                Report("Cannot start the server.", e);
            _address.Set(null);
            await PublishStateAsync(KnownResourceStates.FailedToStart);
            return e;
        }
    }

    public Task StopServerAsync(CancellationToken cancellationToken) => StopAsync(only: null, cancellationToken);

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(_server is { Faulted.IsCompleted: false }
            ? HealthCheckResult.Healthy()
            : HealthCheckResult.Unhealthy("The server is not running."));

    Task IHostedLifecycleService.StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedService.StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedLifecycleService.StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedLifecycleService.StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // The server stops in the last shutdown phase, so that the other resources can still close their sessions.
    Task IHostedLifecycleService.StoppedAsync(CancellationToken cancellationToken) => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _transition.WaitAsync(CancellationToken.None);
        try
        {
            _isDisposed = true;
            if (Interlocked.Exchange(ref _dashboard, null) is { } dashboard)
                await dashboard.DisposeAsync();
            if (Interlocked.Exchange(ref _server, null) is { } server)
                await server.DisposeAsync();
        }
        finally
        {
            _temporary?.Dispose();
            _loggers.Dispose();
            _transition.Release();
        }
    }

    /// <returns>Whether this was the first start.</returns>
    private async Task<bool> TryStartAsync(CancellationToken cancellationToken)
    {
        await _transition.WaitAsync(cancellationToken);
        try
        {
            if (_server is not null || _isDisposed)
                return false;

            await PublishStateAsync(KnownResourceStates.Starting);
            EmbeddedServerOptions options = _resource.Options;
            options.DataDirectory ??= (_temporary = new()).DataDirectory;
            options.LoggerFactory = _loggers;
            EmbeddedServer server = _server = await EmbeddedServer.StartAsync(options, cancellationToken);
            options.Port = server.Port;
            bool isFirst = !_hasRun;
            _hasRun = true;
            if (isFirst && _temporary is null)
                await ExpireEarlierSessionsAsync(server);
            _address.Set(server.ConnectionString);
            UrlSnapshot[] links = await StartDashboardAsync(server);
            await _notifications.PublishUpdateAsync(_resource, snapshot => snapshot with
            {
                State = KnownResourceStates.Running,
                StartTimeStamp = DateTime.UtcNow,
                StopTimeStamp = null,
                ExitCode = null,
                Urls = [.. links, new("tcp", $"tcp://{server.ConnectionString}", IsInternal: false)],
                Properties =
                [
                    .. snapshot.Properties.Where(static property => property.Name != CustomResourceKnownProperties.Source),
                    new(CustomResourceKnownProperties.Source, server.DataDirectory),
                ],
            });
            _ = StopOnFaultAsync(server);
            return isFirst;
        }
        finally
        {
            _transition.Release();
        }
    }

    /// <summary>Starts the dashboard, which keeps running while the server is stopped so that an open page shows the outage.</summary>
    /// <returns>The dashboard's URL, or an empty array if the dashboard cannot start. The server runs either way.</returns>
    private async Task<UrlSnapshot[]> StartDashboardAsync(EmbeddedServer server)
    {
        try
        {
            _dashboard ??= await DashboardHost.StartAsync(server.ConnectionString, new ResourceLoggerProvider(_logger));
            return [new("dashboard", _dashboard.Link, IsInternal: false) { DisplayProperties = new("Dashboard", SortOrder: 1) }];
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            Report("Cannot start the dashboard.", e);
            return [];
        }
    }

    private async Task ExpireEarlierSessionsAsync(EmbeddedServer server)
    {
        try
        {
            await EarlierSessions.ExpireAsync(server, CancellationToken.None);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            Report("Cannot list the sessions of the previous run. They will expire after their timeout.", e);
        }
    }

    private async Task StopOnFaultAsync(EmbeddedServer server)
    {
        await ((Task)server.Faulted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        await StopAsync(server, CancellationToken.None);
    }

    private async Task StopAsync(EmbeddedServer? only, CancellationToken cancellationToken)
    {
        await _transition.WaitAsync(cancellationToken);
        try
        {
            if (_server is not { } server || (only is not null && only != server))
                return;

            _server = null;
            await server.DisposeAsync();
            await _notifications.PublishUpdateAsync(_resource, snapshot => snapshot with
            {
                State = KnownResourceStates.Exited,
                StopTimeStamp = DateTime.UtcNow,
                ExitCode = only is null ? 0 : 1,
            });
        }
        finally
        {
            _transition.Release();
        }
    }

    private Task PublishStateAsync(string state) => _notifications.PublishUpdateAsync(_resource, snapshot => snapshot with { State = state });

    // These lines are the resource's console output, not events of the product, so they have no event ID.
    private void Report(string message, Exception error) =>
        _logger.Log(LogLevel.Error, default, $"{message} {error.Message}", exception: null, static (text, _) => text);

    private sealed class ResourceLoggerProvider(ILogger logger) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void Dispose()
        {
        }
    }
}
