using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Configuration;
using Coordination.Server.Embedded;
using Coordination.Server.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that run a coordination server in a .NET host.</summary>
public static class CoordinationServerServiceCollectionExtensions
{
    /// <summary>
    /// Runs a server for the lifetime of the host. The server is standalone unless <see cref="CoordinationServerOptions.Ensemble"/> lists
    /// members. It starts before the host's other services, without waiting for other members, and stops after them. If the server fails,
    /// it stops the host. Calling this method again configures the same server.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Configures the server, or null for the defaults: 127.0.0.1:2181, with data in <c>./data</c>.</param>
    /// <returns><paramref name="services"/>, for chaining.</returns>
    public static IServiceCollection AddCoordinationServer(
        this IServiceCollection services, Action<CoordinationServerOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<CoordinationServerOptions>().Configure(configure ?? (static _ => { }));
        services.TryAddSingleton<HostedCoordinationServer>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHostedService, HostedCoordinationServer>(
            static provider => provider.GetRequiredService<HostedCoordinationServer>()));
        return services;
    }

    /// <summary>
    /// Runs a server for the lifetime of the host, with settings from a configuration section such as <c>Coordination:Server</c>. The
    /// section accepts the <c>zoo.cfg</c> keys and <c>myid</c>. A dot in a key can also be written as a nested section. An invalid setting
    /// prevents the server from starting.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="section">The configuration section. Settings that it omits keep their defaults.</param>
    /// <returns><paramref name="services"/>, for chaining.</returns>
    public static IServiceCollection AddCoordinationServer(this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddCoordinationServer(options => SectionReader.Read(section, options));
    }

    /// <summary>
    /// Runs an embedded server for the lifetime of the host and registers its address. A client in the same host connects to it unless the
    /// client has its own connection string. In the Development environment, it also replaces one that comes from configuration.
    /// Calling this method again configures the same server.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Configures the server, or null for the defaults: a free port and a temporary directory.</param>
    /// <returns><paramref name="services"/>, for chaining.</returns>
    public static IServiceCollection AddEmbeddedCoordinationServer(
        this IServiceCollection services, Action<EmbeddedServerOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<EmbeddedServerOptions>().Configure(configure ?? (static _ => { }));
        services.TryAddSingleton<HostedEmbeddedServer>();
        services.TryAddSingleton<ICoordinationEndpoint>(static provider => provider.GetRequiredService<HostedEmbeddedServer>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHostedService, HostedEmbeddedServer>(
            static provider => provider.GetRequiredService<HostedEmbeddedServer>()));
        return services;
    }
}
