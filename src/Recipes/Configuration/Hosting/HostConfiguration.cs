using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Connects the host's configuration sources and live options to its services, and reports their health.</summary>
internal sealed class HostConfiguration(IServiceProvider services) : IHealthCheck, IDisposable
{
    private const string HealthCheckName = "coordination-configuration";
    private const int MaxRetrySeconds = 30;

    private readonly string _application = services.GetService<IHostEnvironment>()?.ApplicationName ?? "";

    /// <summary>The sources that <c>AddConfiguration</c> added. The configuration does not list a provider that another one wraps.</summary>
    private readonly HostedSource[] _sources = [.. services.GetAllIfMarked<HostedSource>()];
    private readonly IConfiguration? _configuration = services.GetService<IConfiguration>();
    private readonly OptionsGuards _guards = services.GetRequiredService<OptionsGuards>();
    private readonly CancellationTokenSource _stop = new();
    private IDisposable? _changes;
    private int _isRetrying;

    /// <summary>Use it only after the first load, because it creates the services of the options' setup code.</summary>
    private LiveOptions[] Live => field ??= [.. services.GetAllIfMarked<LiveOptionsBinding>().Select(binding => binding.Resolve(services))];

    private IEnumerable<CoordinationConfigurationProvider> Providers =>
        _sources.SelectMany(static source => source.Providers.Keys).Union(FindIn(_configuration));

    /// <summary>Finds this library's providers in a configuration, including those in chained configurations.</summary>
    public static IEnumerable<CoordinationConfigurationProvider> FindIn(IConfiguration? configuration) =>
        (configuration as IConfigurationRoot)?.Providers.SelectMany(static provider => provider switch
        {
            CoordinationConfigurationProvider found => [found],
            ChainedConfigurationProvider chained => FindIn(chained.Configuration),
            _ => [],
        }) ?? [];

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(HostConfiguration)))
            return;

        services.AddCoordinationLiveOptions();
        LiveOptionsFactory<LoggerFilterOptions>.AddTo(services);
        services.AddSingleton<IStartupServices>(static provider => new StartupLoggers(provider));
        services.AddSingleton(static provider => new HostConfiguration(provider));
        services.AddSingleton(static provider => new HostDisposal(provider.GetRequiredService<OptionsGuards>()));
        services.AddHealthChecks().Add(
            new(HealthCheckName, static provider => provider.GetRequiredService<HostConfiguration>(), HealthStatus.Degraded, tags: null));

        // Wrap the IHost factory, so that the configuration loads when Build() resolves IHost. By then the client's registration is final,
        // and no logger or options object of the application exists yet.
        if (services.LastOrDefault(static service => service.ServiceType == typeof(IHost) && !service.IsKeyedService) is
            { ImplementationFactory: { } createHost } host)
        {
            services[services.IndexOf(host)] = new(typeof(IHost), provider => LoadAndCreateHost(provider, createHost), host.Lifetime);
        }
    }

    public void Dispose()
    {
        _changes?.Dispose();
        _stop.Cancel();
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        // Error details can quote secret values, so they appear only in the log and not in the health check result.
        ConfigurationVerdict verdict = Evaluate();
        string[] problems =
        [
            .. Providers.Where(static provider => provider.IsStale)
                .Select(static provider => $"The latest configuration under {provider.Source.Root} could not be loaded."),
            .. verdict.Rejections.Select(static failure => $"A configuration change was rejected. {failure.Reason}").Distinct(StringComparer.Ordinal),
            .. verdict.Subscribers.Where(static problem => problem.State.IsLost || problem.State.HasFailed).Select(static problem => problem.Message),
            .. Providers.Where(provider => provider.IsBlocked || verdict.HasListenerFailed(provider)).Select(static provider =>
                $"A change listener {(provider.IsBlocked ? "is blocked" : "failed")} on the latest configuration under {provider.Source.Root}."),
        ];
        return Task.FromResult(problems.Length == 0
            ? HealthCheckResult.Healthy("The configuration is loaded and valid.")
            : HealthCheckResult.Degraded($"{string.Join(' ', problems)} See the log for the reason."));
    }

    /// <summary>Connects a provider to the host's log and checks, and starts its status reports. This method is idempotent.</summary>
    public void Adopt(CoordinationConfigurationProvider provider)
    {
        provider.Source.Host = this;
        provider.Log.Attach(_guards.Logger);
        provider.Review();
        provider.StartReporting(provider.Source.ApplicationName ?? _application);
    }

    public ConfigurationVerdict Evaluate()
    {
        // The health check must not wait for setup code that is blocked.
        if (ChangeWorker.IsCurrentThread || !Providers.Any(static provider => provider.IsBlocked))
            Array.ForEach(Live, static options => options.Refresh());

        var verdict = new ConfigurationVerdict(_guards);
        if (ChangeWorker.IsCurrentThread && NeedsRetry(verdict) && Interlocked.Exchange(ref _isRetrying, 1) == 0)
            _ = RetryAsync(_guards.Time);
        return verdict;
    }

    [SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Building a host is synchronous.")]
    private static object LoadAndCreateHost(IServiceProvider provider, Func<IServiceProvider, object> createHost)
    {
        using IDisposable blocked = BlockedPoolThread.Replace();
        try
        {
            provider.GetRequiredService<HostConfiguration>().Load();
        }
        catch when (provider is IAsyncDisposable container)
        {
            // Dispose the container here. The caller receives no host to dispose, and the client and any embedded server are already
            // running.
            Task.WaitAny(Task.Run(() => container.DisposeAsync().AsTask()));
            throw;
        }

        return createHost(provider);
    }

    private void Load()
    {
        var loggers = (StartupLoggers)services.GetRequiredService<IStartupServices>();
        loggers.Defer();
        (_guards.Logger, _guards.Providers) = (services.RecipesLog(), () => Providers);
        try
        {
            LoadSources();
            _guards.ExpectValidation();
            if (StartingValues.RequireLiveOptions(_guards, Live) is { } invalid && BuildTool.Current is null)
                throw invalid;
        }
        catch
        {
            loggers.TryAttach();
            throw;
        }

        // Creating the loggers checks the log levels.
        loggers.Attach();
        _ = services.GetRequiredService<HostDisposal>();
        _guards.Changed = RequestReview;
        if (_configuration is not null)
            _changes = ChangeToken.OnChange(_configuration.GetReloadToken, () => RequestReview(notify: false));
        services.GetService<IHostApplicationLifetime>()?.ApplicationStarted.Register(OnStarted);
        foreach (CoordinationConfigurationProvider provider in Providers)
            Adopt(provider);
    }

    private void LoadSources()
    {
        CoordinationConfigurationProvider[] waiting = [.. Providers.Where(static provider => provider.Hosted is not null)];
        Array.ForEach(_sources, static source => source.StopWatching());
        Array.ForEach(_sources, static source => source.Reads?.CaptureValues());
        ImmediateLoad?[] early = Array.ConvertAll(_sources, static source => source.TakeEarlyLoad());
        HostedSource[] redirected = [.. _sources.Where((source, i) => source.Connect(services, early[i]))];
        foreach (CoordinationConfigurationProvider provider in Providers)
            provider.Log.Attach(_guards.Logger);
        _guards.Configuration = _configuration;
        Array.ForEach(waiting, static provider => provider.Load());
        StartingValues.RequireRoots(waiting);
        foreach (CoordinationConfigurationProvider provider in waiting.Where(provider => redirected.Contains(provider.Hosted)))
            provider.Hosted!.Reads?.ThrowIfOutdated(provider);
    }

    private void OnStarted()
    {
        _guards.OnStarted();
        foreach (CoordinationConfigurationProvider provider in Providers)
            provider.Review();
    }

    private static bool NeedsRetry(ConfigurationVerdict verdict) => verdict.Failures.Any(static failure => failure.Attempt.MayBeTransient);

    private async Task RetryAsync(TimeProvider time)
    {
        await LeaveContext.Now();
        for (int seconds = 1; NeedsRetry(new(_guards)); seconds = Math.Min(2 * seconds, MaxRetrySeconds))
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds), time, _stop.Token);
            foreach (OptionsGuard guard in _guards.All)
                guard.Retry();
        }

        Volatile.Write(ref _isRetrying, 0);
        RequestReview(notify: false);
    }

    private void RequestReview(bool notify)
    {
        foreach (CoordinationConfigurationProvider provider in Providers)
            provider.RequestReview(notify);
    }

    /// <summary>It is created after the loggers, so that the container disposes it while they still work.</summary>
    private sealed class HostDisposal(OptionsGuards guards) : IDisposable
    {
        public void Dispose()
        {
            if (guards.HasStarted)
                return;

            foreach (CoordinationConfigurationProvider provider in guards.Providers().OfType<CoordinationConfigurationProvider>())
            {
                IEnumerable<OptionsGuard> unvalidated = guards.AwaitedByFile(exists: provider.HasValuesInFile);
                provider.FinishFallbackFile([.. unvalidated.Select(static guard => guard.Label).Order(StringComparer.Ordinal)]);
            }
        }
    }
}
