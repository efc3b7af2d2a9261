using Coordination.Recipes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that register the services for live configuration.</summary>
public static class CoordinationOptionsExtensions
{
    /// <summary>
    /// Ensures that each options object from <c>IOptionsMonitor</c>, <c>IOptionsSnapshot</c> or <c>IOptions</c> is bound from a single
    /// snapshot of the znodes. Also forwards the configuration source's log messages to the application's log when the host starts.
    /// </summary>
    /// <remarks>
    /// Prefer <c>AddConfiguration</c> with <c>AddLiveOptions</c>. Call this method only for a source that you add to a configuration
    /// builder. If the application has its own <see cref="IOptionsFactory{TOptions}"/>, that factory stays in use.
    /// </remarks>
    /// <param name="services">The service collection to add to.</param>
    /// <returns>The same service collection, so that calls can be chained.</returns>
    public static IServiceCollection AddCoordinationLiveOptions(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions();
        services.TryAddSingleton(provider => new OptionsGuards(services, provider));
        if (services.FirstOrDefault(static service => service.ServiceType == typeof(IOptionsFactory<>) && service.ImplementationType == typeof(OptionsFactory<>)) is { } standard)
            services[services.IndexOf(standard)] = ServiceDescriptor.Transient(typeof(IOptionsFactory<>), typeof(ConsistentOptionsFactory<>));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHostedService, ConfigurationLogHandover>());
        return services;
    }

    /// <summary>When the host starts, logs what the configuration providers have buffered, and compares their lists with the real sources.</summary>
    private sealed class ConfigurationLogHandover(IServiceProvider services) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            ILogger logger = services.RecipesLog();
            foreach (CoordinationConfigurationProvider provider in HostConfiguration.FindIn(services.GetService<IConfiguration>()))
                provider.Log.Attach(logger);

            // A source on a builder has loaded without knowing all the others.
            if (services.GetService<IConfiguration>() is IConfigurationRoot root)
            {
                foreach (StoredProvider provider in root.Providers.OfType<StoredProvider>().Where(static provider => provider.Earlier.IsIncomplete))
                    provider.RequestReview(notify: provider.Earlier.CheckWith(root));
            }

            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
