using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>The services that the host registers, whether or not they are registered at the moment.</summary>
internal sealed class HostedServiceNames
{
    public HashSet<string> All { get; } = new(StringComparer.OrdinalIgnoreCase);
}

/// <summary>
/// Registers the service once the application has started listening, and deregisters it on shutdown. It then delays the shutdown by the
/// drain delay, so that the host's servers keep serving callers that have not yet seen the deregistration.
/// </summary>
internal sealed class HostedServiceRegistration : IHostedLifecycleService, IServiceRegistration, IDisposable
{
    private readonly RecipeContext _context;
    private readonly IServiceProvider _services;
    private readonly IHostApplicationLifetime _lifetime;
    private readonly ServiceRegistrationOptions _options;
    private readonly string _service;
    private readonly string _id;
    private readonly LatestValue<RegistrationStatus> _status;
    private readonly BackgroundLoop _loop;
    private readonly Lock _gate = new();
    private readonly List<CancellationTokenRegistration> _hooks = [];
    private readonly CancellationTokenSource _stop = new();
    private ServiceInstance? _instance;
    private RegistrationPair? _registration;
    private IDisposable? _relay;
    private Task _readiness = Task.CompletedTask;
    private Task? _withdrawal;
    private long? _retractedAt;
    private bool _hasLoggedNotReady;

    public HostedServiceRegistration(
        RecipeContext context, IServiceProvider services, IHostApplicationLifetime lifetime, string service, ServiceRegistrationOptions options)
    {
        _context = context;
        _services = services;
        _lifetime = lifetime;
        _service = service;
        _options = options;
        _id = options.InstanceId ?? Guid.NewGuid().ToString();
        _loop = new(context.Client, context.Time, $"Registering the service '{service}'", e => context.Logger.RegistrationImpossible(service, e));
        _status = new(context.Logger.SubscriberThrew);
        _status.Publish(new(RegistrationState.Pending, Instance: null));
    }

    public ServiceInstance? Instance
    {
        get
        {
            lock (_gate)
                return _instance;
        }
    }

    public IObservable<RegistrationStatus> Status => _status;

    public ValueTask UpdateAsync(ServiceInstance instance, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(instance);
        lock (_gate)
        {
            if (_instance is not { } present)
                throw new InvalidOperationException(OneLine(
                    $"Cannot update service '{_service}' because it is not registered. Wait until the application has started."));
            if (instance.Name != present.Name || instance.Id != present.Id || instance.ServiceType != present.ServiceType)
                throw new ArgumentException("An update cannot change the Name, Id or ServiceType of an instance.", nameof(instance));

            // If the instance is not ready yet, this description is used when it registers.
            _instance = instance;
            return _registration?.UpdateAsync(instance, cancellationToken) ?? ValueTask.CompletedTask;
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (BuildTool.Current is not null)
            return Task.CompletedTask;

        if (_options is { Port: null, SslPort: null, Urls: null } && WebServer.Find(_services) is null)
        {
            throw new OptionsValidationException(
                _service,
                typeof(ServiceRegistrationOptions),
                [OneLine($"{nameof(ServiceRegistrationOptions)} '{_service}': {ServiceRegistrationRules.NoPort}")]);
        }

        _hooks.Add(_lifetime.ApplicationStarted.Register(Begin));
        _hooks.Add(_lifetime.ApplicationStopping.Register(() => _ = ShutDownAsync()));
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => ShutDownAsync().WaitAsync(cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken) => ShutDownAsync().WaitAsync(cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await LeaveContext.Now();
        Dispose();
        await WithdrawAsync();
    }

    /// <summary>Supports a service container that is disposed synchronously. Deregistration continues in the background.</summary>
    public void Dispose()
    {
        foreach (CancellationTokenRegistration hook in _hooks)
            hook.Unregister();
        _ = WithdrawAsync();
    }

    private void Begin()
    {
        try
        {
            ServiceInstance instance = Describe();
            lock (_gate)
                _instance = instance;
            if (_options.ReadinessTag is { } tag)
                _readiness = FollowReadinessAsync(_services.GetRequiredService<HealthCheckService>(), tag);
            else
                Publish();
        }
        catch (Exception e)
        {
            // The application keeps running. The log, the health check and the status show that it cannot be discovered.
            _loop.Failed(e);
            _status.Publish(new(RegistrationState.Failed, Instance: null, e));
        }
    }

    private ServiceInstance Describe()
    {
        var server = WebServer.Find(_services);
        bool hasPort = _options.Port is not null || _options.SslPort is not null;
        IReadOnlyList<string> urls = [.. _options.Urls?.Invoke(_services) ?? (hasPort ? null : server?.Urls) ?? []];
        DateTimeOffset now = _context.Time.GetUtcNow();
        bool isInMemory = server is { IsInMemory: true };

        // An in-memory server never replaces port 0 with a real port.
        if (isInMemory && !hasPort && urls.All(static url => url.TrimEnd('/').EndsWith(":0", StringComparison.Ordinal)))
            return ServiceEndpoint.Unaddressed(_service, _id, _options, now);

        bool isLocal = isInMemory || _services.GetService<IHostEnvironment>()?.IsDevelopment() == true;
        IConfiguration? configuration = _options.Urls is null ? _services.GetService<IConfiguration>() : null;
        return ServiceEndpoint.Describe(_service, _id, _options, urls, now, isLocal, KestrelEndpoint.Find(configuration, urls), server?.Urls);
    }

    private void Publish()
    {
        lock (_gate)
        {
            if (_withdrawal is not null || _registration is not null)
                return;
            _registration = ServicePaths.Register(_context, ServicePaths.Explicit(_options.BasePath), _instance!);
            _relay = _registration.Status.Relay(_status.Publish, static () => { });
        }
    }

    /// <summary>Deregisters the instance until it is ready again.</summary>
    private async Task RetractAsync(InvalidOperationException reason)
    {
        RegistrationPair? registration;
        lock (_gate)
        {
            registration = _registration;
            if (_withdrawal is not null || (registration is null && _hasLoggedNotReady))
                return;
            (_registration, _hasLoggedNotReady) = (null, true);
            _relay?.Dispose();
        }

        _context.Logger.ServiceNotReady(_service, reason.Message);
        if (registration is not null)
        {
            await registration.DisposeAsync();
            _retractedAt = _context.Time.GetTimestamp();
        }

        _status.Publish(new(RegistrationState.Pending, Instance, reason));
    }

    private async Task FollowReadinessAsync(HealthCheckService checks, string tag)
    {
        await LeaveContext.Now();
        using var interval = new PeriodicTimer(_options.ReadinessInterval, _context.Time);
        try
        {
            do
            {
                await _loop.RetryAsync(() => ApplyReadinessAsync(checks, tag), _stop.Token);
            }
            while (await interval.WaitForNextTickAsync(_stop.Token));
        }
        catch (OperationCanceledException)
        {
            // The application is stopping.
        }
        catch (Exception e)
        {
            _status.Publish(new(RegistrationState.Failed, Instance: null, e));
            _context.Logger.RegistrationImpossible(_service, e);
        }
    }

    private async Task ApplyReadinessAsync(HealthCheckService checks, string tag)
    {
        if (await WhyNotReadyAsync(checks, tag) is { } reason)
            await RetractAsync(reason);
        else
            Publish();
    }

    /// <summary>Runs the readiness checks. Returns the reason that the service is not ready, or null if it is ready.</summary>
    private async Task<InvalidOperationException?> WhyNotReadyAsync(HealthCheckService checks, string tag)
    {
        try
        {
            HealthReport report = await checks.CheckHealthAsync(check => check.Tags.Contains(tag), _stop.Token);
            if (report.Status != HealthStatus.Unhealthy)
                return null;
            string failed = string.Join(
                ", ", report.Entries.Where(static entry => entry.Value.Status == HealthStatus.Unhealthy).Select(static entry => entry.Key));
            return new($"These readiness checks are unhealthy: {failed}.");
        }
        catch (Exception e) when (!_stop.IsCancellationRequested)
        {
            // A check that throws is included in the report, so this exception means that a check could not be created. Treat it as
            // transient.
            _context.Logger.ReadinessUnknown(_service, e);
            return new($"The readiness checks could not be run: {e.Message}", e);
        }
    }

    private Task ShutDownAsync()
    {
        _context.Cleanups.BeginShutdown();
        return WithdrawAsync();
    }

    private Task WithdrawAsync()
    {
        lock (_gate)
            return _withdrawal ??= Task.Run(WithdrawOnceAsync);
    }

    private async Task WithdrawOnceAsync()
    {
        ApplicationTokens.Cancel(_stop, _context.Logger.TokenCallbackThrew);
        _loop.Dispose();

        // Deregister even if the readiness loop failed.
        await _readiness.ConfigureAwait(RetryRules.NoThrow);
        RegistrationPair? registration;
        lock (_gate)
            registration = _registration;
        if (registration is not null)
        {
            await registration.DisposeAsync();

            // An instance without a port has no callers to wait for.
            if (registration.Instance is not { Port: null, SslPort: null })
                await Task.Delay(_options.DrainDelay, _context.Time);
        }
        else if (_retractedAt is { } since)
        {
            // An instance often becomes unready just before it stops. Callers may still use it, so wait for the rest of the drain delay.
            await Task.Delay(LockTimeout.Left(_options.DrainDelay, _context.Time.GetElapsedTime(since)), _context.Time);
        }

        _relay?.Dispose();
        _status.Complete();
    }
}
