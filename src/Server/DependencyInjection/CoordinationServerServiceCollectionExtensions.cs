using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Configuration;
using Coordination.Server.Embedded;
using Coordination.Server.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that run a coordination server in a .NET host.</summary>
public static class CoordinationServerServiceCollectionExtensions
{
    /// <summary>
    /// Runs a server from a <c>zoo.cfg</c>, such as one that <c>coordination init</c> wrote. The file and the environment variables are read
    /// as <c>coordination serve</c> reads them. The server stops after the host's other services. If it fails, it stops the host.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="path">The file, or the folder that contains <c>zoo.cfg</c>. A relative path starts at the working directory.</param>
    /// <param name="configure">Overrides settings other than the members and the id, or null.</param>
    /// <param name="startEarly">
    /// Whether the server starts as soon as the container creates a client, so that code which runs before the host starts can reach a
    /// quorum that needs this member. Otherwise it starts with the host. Build tools never start it.
    /// </param>
    /// <returns><paramref name="services"/>, for chaining.</returns>
    public static IServiceCollection AddCoordinationServerFromFile(
        this IServiceCollection services, string path, Action<CoordinationServerOptions>? configure = null, bool startEarly = true)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        string fullPath = Path.GetFullPath(path);
        return services.AddCoordinationServer(configure, startEarly)
            .AddTransient<IOptionsFactory<CoordinationServerOptions>>(provider => new FileOptionsFactory(fullPath, provider));
    }

    /// <summary>
    /// Runs a server for the lifetime of the host. The server is standalone unless <see cref="CoordinationServerOptions.Ensemble"/> lists
    /// members. It starts before the host's other services, without waiting for other members, and stops after them. If the server fails,
    /// it stops the host. Calling this method again configures the same server.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Configures the server, or null for the defaults: 127.0.0.1:2181, with data in <c>./data</c>.</param>
    /// <param name="startEarly">
    /// Whether the server starts as soon as the container creates a client, so that code which runs before the host starts can reach a
    /// quorum that needs this member. The server's settings then cannot come from stored configuration. Null keeps the choice of an earlier
    /// call. Without one, the server starts with the host.
    /// </param>
    /// <returns><paramref name="services"/>, for chaining.</returns>
    public static IServiceCollection AddCoordinationServer(
        this IServiceCollection services, Action<CoordinationServerOptions>? configure = null, bool? startEarly = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<CoordinationServerOptions>().Configure(configure ?? (static _ => { }));
        if (startEarly is { } isEarly)
            services.AddSingleton(new HostedServerStart(isEarly));

        // Register the default, because some containers try to build an optional parameter whose class is not registered.
        services.TryAddSingleton(new HostedServerStart(IsEarly: false));
        services.TryAddSingleton<HostedCoordinationServer>();
        services.TryAddSingleton<IHostedServer>(static provider => provider.GetRequiredService<HostedCoordinationServer>());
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
    /// <param name="startEarly">Whether the server starts as soon as the container creates a client, as in the overload with a delegate.</param>
    /// <returns><paramref name="services"/>, for chaining.</returns>
    public static IServiceCollection AddCoordinationServer(this IServiceCollection services, IConfiguration section, bool? startEarly = null)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddCoordinationServer(options => SectionReader.Read(section, options), startEarly);
    }

    /// <summary>
    /// Runs an embedded server for the lifetime of the host and registers its address. In the Development environment, and if code sets
    /// a name with "Test", every client of the host connects to it. Elsewhere, a client that also has a connection string fails the start.
    /// If one of several clients has no connection string, the server is for that client.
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
