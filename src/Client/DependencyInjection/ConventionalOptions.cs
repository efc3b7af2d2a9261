using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>Reads the default client's options from the <c>Coordination</c> section and <c>ConnectionStrings:Coordination</c>.</summary>
/// <param name="services">The container, which may have a configuration and an embedded server.</param>
internal sealed class ConventionalOptions(IServiceProvider services) : IConfigureOptions<CoordinationOptions>
{
    private const string Name = "Coordination";

    /// <summary>Registers this class once, before all other options setups, so that options set in code take precedence.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (!services.Any(static service => !service.IsKeyedService && service.ImplementationType == typeof(ConventionalOptions)))
            services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<CoordinationOptions>, ConventionalOptions>());
    }

    /// <inheritdoc/>
    public void Configure(CoordinationOptions options)
    {
        if (services.GetService<IConfiguration>() is not { } configuration)
            return;

        CoordinationOptionsBinder.Bind(configuration.GetSection(Name), options);
        if (CoordinationBuilder.EndpointOf(services, key: null) is not null)
        {
            if (!string.IsNullOrEmpty(options.ConnectionString) || !string.IsNullOrEmpty(configuration.GetConnectionString(Name)))
                services.GetService<ILoggerFactory>()?.CreateLogger("Coordination.Client").ConnectionStringIgnored();

            // The client connects to the embedded server instead of the configured servers, so clear the settings meant for those servers.
            options.ConnectionString = "";
            options.Tls = new();
            options.Sasl = new();
            options.FollowEnsemble = false;
        }
        else if (configuration.GetConnectionString(Name) is { Length: > 0 } connectionString)
        {
            options.ConnectionString = connectionString;
        }
    }
}
