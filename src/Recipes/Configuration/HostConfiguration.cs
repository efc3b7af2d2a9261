using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Coordination.Recipes;

/// <summary>Connects the host's configuration sources and live options to its services, and reports their health.</summary>
internal sealed class HostConfiguration(IServiceProvider services) : IHealthCheck, IDisposable
{
    private const string HealthCheckName = "coordination-configuration";

    private readonly string _application = services.GetService<IHostEnvironment>()?.ApplicationName ?? "";
    private readonly ILogger _logger = services.RecipesLog();

    /// <summary>
    /// The pairs of a source and an options instance in which the source has supplied keys for the instance's section. A pair is removed
    /// only when the options are valid, so a source that breaks them by deleting the section still reports the error.
    /// </summary>
    private readonly ConcurrentDictionary<(CoordinationConfigurationSource, ILiveOptions), bool> _suppliers = new();
    private volatile bool _isLoaded;
    private IDisposable? _changes;

    /// <summary>Whether the application accepts the current values, so that they can be saved in a fallback file.</summary>
    public bool CanSave => _isLoaded && FirstError() is null;

    /// <summary>The live options. Resolve them only after the first load, because their setup code may read the configuration.</summary>
    private IEnumerable<ILiveOptions> AllOptions => services.GetServices<ILiveOptions>();

    /// <summary>
    /// The sources that <c>AddConfiguration</c> added. They are resolved from the container, because the configuration does not list a
    /// provider that another provider wraps.
    /// </summary>
    private IEnumerable<CoordinationConfigurationSource> Sources => services.GetServices<Registration>().Select(static added => added.Source);

    private IEnumerable<CoordinationConfigurationProvider> Providers =>
        Sources.SelectMany(static source => source.Providers.Keys).Union(FindIn(services.GetService<IConfiguration>()));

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
        if (!_isLoaded)
            return;

        provider.Log.Attach(_logger);
        provider.StartReporting(provider.Source.ApplicationName ?? _application, () => RejectionOf(provider));
    }

    public void Dispose() => _changes?.Dispose();

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        // Error details can quote secret values, so they appear only in the log and not in the health check result.
        string[] problems =
        [
            .. Providers.Where(static provider => provider.IsStale)
                .Select(static provider => $"The latest configuration under {provider.Source.Root} could not be loaded."),
            .. AllOptions.Where(static options => options.Check() is not null)
                .Select(static options => $"The configuration for {options.Name} is invalid, so its last valid values are in use."),
        ];
        return Task.FromResult(problems.Length == 0
            ? HealthCheckResult.Healthy("The configuration is loaded and valid.")
            : HealthCheckResult.Degraded($"{string.Join(' ', problems)} See the log for the reason."));
    }

    private static string? FirstRejection(IEnumerable<ILiveOptions> all) =>
        all.Select(static options => options.Rejection()).FirstOrDefault(static rejection => rejection is not null);

    private static bool Supplies(CoordinationConfigurationProvider provider, ILiveOptions options) => options.Sections.Any(section =>
        section.Length == 0 || provider.Values.Keys.ContainsKey(section) || provider.Values.ChildrenOf(section).Any());

    [SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Building a host is synchronous.")]
    private static object LoadAndCreateHost(IServiceProvider provider, Func<IServiceProvider, object> createHost)
    {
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
        foreach (CoordinationConfigurationSource source in Sources)
            Connect(source);

        CoordinationConfigurationProvider[] all = [.. Providers];
        CoordinationConfigurationProvider[] waiting = [.. all.Where(static provider => provider.Source.UsesHostClient)];
        foreach (CoordinationConfigurationProvider provider in all)
        {
            provider.Log.Attach(_logger);
            provider.Source.Host = this;
        }

        Array.ForEach(waiting, static provider => provider.Load());

        // At startup, there are no earlier valid options to keep. Switch the sources to their fallback files, one at a time, until the
        // options are valid.
        List<CoordinationConfigurationProvider> rejected = [];
        foreach (CoordinationConfigurationProvider provider in waiting)
        {
            if (FirstError() is not { } reason)
                break;
            provider.RejectFirstLoad(reason, FirstRejection(AllOptions) ?? ConfigurationRejection.SeeLog);
            rejected.Add(provider);
        }

        if (FirstError() is { } error)
            throw error;

        // Rejecting the last source made the options valid, so the other rejected sources may be fine. Try their server values again.
        foreach (CoordinationConfigurationProvider provider in rejected.SkipLast(1))
        {
            provider.RestoreFirstLoad();
            if (FirstError() is { } reason)
                provider.RejectFirstLoad(reason, FirstRejection(AllOptions) ?? ConfigurationRejection.SeeLog);
        }

        _isLoaded = true;
        Array.ForEach(all, static provider => provider.Save());

        // A change in any source can make the options valid or invalid.
        if (services.GetService<IConfiguration>() is { } configuration)
        {
            CoordinationConfigurationSource[] sources = [.. Sources];
            _changes = ChangeToken.OnChange(configuration.GetReloadToken, () =>
            {
                foreach (CoordinationConfigurationProvider provider in sources.SelectMany(static source => source.Providers.Keys))
                    provider.RefreshReport();
            });
        }

        Array.ForEach(waiting, Adopt);
    }

    /// <summary>
    /// Returns the options error to put in a source's status report, or null. A source reports an error if it supplies the section of the
    /// invalid options, or did when they were last valid. If no source supplies that section, every source reports the error.
    /// </summary>
    private string? RejectionOf(CoordinationConfigurationProvider provider)
    {
        foreach (ILiveOptions options in AllOptions)
        {
            if (Supplies(provider, options))
                _suppliers[(provider.Source, options)] = true;
            else if (options.Check() is null)
                _suppliers.TryRemove((provider.Source, options), out _);
        }

        return FirstRejection(
            AllOptions.Where(options => _suppliers.ContainsKey((provider.Source, options)) || !Providers.Any(other => Supplies(other, options))));
    }

    private InvalidOperationException? FirstError() => AllOptions
        .Select(static options => options.Check() is { } error
            ? new InvalidOperationException($"The configuration for {options.Name} is invalid: {error.Message}", error)
            : null)
        .FirstOrDefault(static error => error is not null);

    private void Connect(CoordinationConfigurationSource source)
    {
        object? key = source.HostClientKey;
        source.Host = this;
        source.HostClient = key is null
            ? services.GetRequiredService<ICoordinationClient>()
            : services.GetRequiredKeyedService<ICoordinationClient>(key);
        source.ConnectionString = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(key?.ToString()).ConnectionString;
        if (source.ConnectionString.Length > 0)
            return;

        source.ConnectionString = "the embedded server";
        ((key is null ? null : services.GetKeyedService<ICoordinationEndpoint>(key)) ?? services.GetService<ICoordinationEndpoint>())
            ?.EnsureStarted();
    }

    /// <summary>The source that one call of <c>AddConfiguration</c> registered.</summary>
    internal sealed record Registration(CoordinationConfigurationSource Source);
}
