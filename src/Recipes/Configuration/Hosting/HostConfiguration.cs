using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Connects the host's configuration sources and live options to its services, and reports their health.</summary>
internal sealed class HostConfiguration(IServiceProvider services) : IHealthCheck, IDisposable
{
    private const string HealthCheckName = "coordination-configuration";

    private readonly string _application = services.GetService<IHostEnvironment>()?.ApplicationName ?? "";

    /// <summary>The sources that <c>AddConfiguration</c> added. The configuration does not list a provider that another one wraps.</summary>
    private readonly CoordinationConfigurationSource[] _sources = [.. services.GetServices<AddedSource>().Select(static added => added.Source)];
    private readonly IConfiguration? _configuration = services.GetService<IConfiguration>();
    private volatile ConfigurationVerdict? _verdict;
    private IDisposable? _changes;

    /// <summary>Null until the host has chosen the values to start with.</summary>
    public ConfigurationVerdict? Verdict => _verdict;

    private IEnumerable<CoordinationConfigurationProvider> Providers =>
        _sources.SelectMany(static source => source.Registration.Providers.Keys).Union(FindIn(_configuration));

    /// <summary>Finds this library's providers in a configuration, including those in chained configurations.</summary>
    public static IEnumerable<CoordinationConfigurationProvider> FindIn(IConfiguration? configuration) =>
        (configuration as IConfigurationRoot)?.Providers.SelectMany(static provider => provider switch
        {
            CoordinationConfigurationProvider found => [found],
            ChainedConfigurationProvider chained => FindIn(chained.Configuration),
            _ => [],
        }) ?? [];

    /// <summary>Adds a source that loads with the host's client.</summary>
    public static void AddSource(IServiceCollection services, IConfigurationManager configuration, CoordinationConfigurationSource source)
    {
        source.CheckDurations();
        if (source.LoadImmediately)
            source.Registration.Immediate = ImmediateLoad.Run(services, configuration, source);
        configuration.Add(source);
        source.Registration.EarlyReads = new(configuration);
        services.AddSingleton(new AddedSource(source));
        AddTo(services);
    }

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(HostConfiguration)))
            return;

        services.AddCoordinationLiveOptions();
        services.TryAddSingleton(new KnownViolations());
        services.AddSingleton(provider => new EarlySetup(services, provider));
        services.AddTransient(typeof(EarlyOptionsFactory<>));
        services.AddSingleton<IConfigurationCheck>(static provider => provider.GetRequiredService<OptionsChecks>().Start());
        services.AddSingleton(static provider => new HostConfiguration(provider));
        services.AddHealthChecks().Add(
            new(HealthCheckName, static provider => provider.GetRequiredService<HostConfiguration>(), HealthStatus.Degraded, tags: null));

        // Wrap the IHost factory, so that the configuration loads when Build() resolves IHost. By then the client's registration is final,
        // and application code, hosted services and ValidateOnStart have not read any options yet.
        if (services.LastOrDefault(static service => service.ServiceType == typeof(IHost) && !service.IsKeyedService) is
            { ImplementationFactory: { } createHost } host)
        {
            services[services.IndexOf(host)] = new(typeof(IHost), provider => LoadAndCreateHost(provider, createHost), host.Lifetime);
        }
    }

    /// <summary>Connects a provider to the host's log and starts its status reports. This method is idempotent.</summary>
    public void Adopt(CoordinationConfigurationProvider provider)
    {
        if (_verdict is null)
            return;

        provider.Log.Attach(services.RecipesLog());
        provider.Review();
        provider.StartReporting(provider.Source.ApplicationName ?? _application);
    }

    public void Dispose() => _changes?.Dispose();

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        // Error details can quote secret values, so they appear only in the log and not in the health check result.
        string[] problems =
        [
            .. Providers.Where(static provider => provider.IsStale)
                .Select(static provider => $"The latest configuration under {provider.Source.Root} could not be loaded."),
            .. (_verdict ?? CreateVerdict()).Problems(),
        ];
        return Task.FromResult(problems.Length == 0
            ? HealthCheckResult.Healthy("The configuration is loaded and valid.")
            : HealthCheckResult.Degraded($"{string.Join(' ', problems)} See the log for the reason."));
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

    private static void WhilePaused(CoordinationConfigurationProvider[] providers, Action action)
    {
        if (providers is [var first, .. var others])
            first.WhilePaused(() => WhilePaused(others, action));
        else
            action();
    }

    private void Load()
    {
        CoordinationConfigurationProvider[] all = [.. Providers];
        CoordinationConfigurationProvider[] waiting = [.. all.Where(static provider => provider.Registration.UsesHostClient)];
        Array.ForEach(_sources, static source => source.Registration.EarlyReads?.Stop());
        Array.ForEach(_sources, static source => source.Registration.EarlyReads?.CaptureValues());

        // Values that were loaded immediately are unchecked. An invalid log level among them would keep the logger from being created.
        foreach (CoordinationConfigurationProvider provider in waiting.Where(static provider => provider.Registration.Immediate is not null))
            provider.Values = ConfigurationValues.Empty;

        Array.ForEach(_sources, Connect);
        foreach (CoordinationConfigurationProvider provider in all)
        {
            provider.Log.Attach(services.RecipesLog());
            provider.Registration.Host = this;
        }

        Array.ForEach(waiting, static provider => provider.Load());

        // A change that arrived in between would count as a violation that the host started with.
        WhilePaused(waiting, () => ChooseValues(waiting));
        if (_configuration is not null)
            _changes = ChangeToken.OnChange(_configuration.GetReloadToken, OnChanged);
        Array.ForEach(all, Adopt);
    }

    private void Connect(CoordinationConfigurationSource source)
    {
        ConfigurationRegistration registration = source.Registration;
        registration.Host = this;
        HostClient.Connect(services, source, registration)?.EnsureStarted();
        if (registration is { Immediate.Error: { } error, HasTemporaryServer: false })
            ExceptionDispatchInfo.Throw(error);
        registration.Immediate = null;
    }

    private void ChooseValues(CoordinationConfigurationProvider[] providers)
    {
        ConfigurationVerdict verdict = CreateVerdict();
        StartingValues.Choose(providers, verdict);
        if (BuildTool.Current is null && verdict.StartupError() is { } invalid)
            throw invalid.Error;

        services.GetRequiredService<KnownViolations>().StartWith(verdict.Violations());
        _verdict = verdict;
        verdict.Started.Register(OnChanged);
    }

    /// <summary>Call it only after the first load, because the setup code of options may read the configuration.</summary>
    private ConfigurationVerdict CreateVerdict() => new(
        [.. services.GetServices<ILiveOptions>()],
        [.. services.GetServices<IConfigurationCheck>()],
        services.GetRequiredService<KnownViolations>(),
        () => Providers)
    {
        Started = services.GetService<IHostApplicationLifetime>()?.ApplicationStarted ?? default,
    };

    private void OnChanged()
    {
        foreach (CoordinationConfigurationProvider provider in Providers)
            provider.OnConfigurationChanged();
    }

    private sealed record AddedSource(CoordinationConfigurationSource Source);
}
