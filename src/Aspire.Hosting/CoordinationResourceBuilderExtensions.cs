using System.Net;
using Aspire.Hosting.ApplicationModel;
using Coordination.Aspire.Hosting;
using Coordination.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting;

/// <summary>Provides extension methods that add a Coordination server to an Aspire application.</summary>
public static class CoordinationResourceBuilderExtensions
{
    /// <summary>Adds a Coordination server that runs in the AppHost's process and listens on 127.0.0.1. It needs no container.</summary>
    /// <remarks>
    /// The resource links to a dashboard of the server. The data is temporary unless you call <see cref="WithDataDirectory"/>. When the
    /// application is published, no server is deployed: the connection string comes from the parameter <c>&lt;name&gt;-servers</c>.
    /// </remarks>
    /// <param name="builder">The application builder.</param>
    /// <param name="name">The name of the resource, which is also the name of the connection string in projects that reference it.</param>
    /// <param name="port">The port to listen on, or <see langword="null"/> for a free port.</param>
    /// <returns>A builder for the resource.</returns>
    public static IResourceBuilder<CoordinationResource> AddCoordination(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (port is < IPEndPoint.MinPort or > IPEndPoint.MaxPort)
            throw new ArgumentOutOfRangeException(nameof(port), port, "The port must be between 1 and 65535, or null for a free port.");

        EmbeddedServerOptions options = new() { Port = port ?? 0 };
        if (builder.ExecutionContext.IsPublishMode)
        {
            ParameterResource servers = builder.AddParameter($"{name}-servers")
                .WithDescription("The connection string of your Coordination or ZooKeeper servers, such as zk1:2181,zk2:2181,zk3:2181.")
                .Resource;
            return builder.AddResource(new CoordinationResource(name, ReferenceExpression.Create($"{servers}"), options));
        }

        ServerAddress address = new(name);
        CoordinationResource resource = new(name, ReferenceExpression.Create($"{address}"), options);
        IResourceBuilder<CoordinationResource> server = builder.AddResource(resource);
        string check = $"{name}_check";
        builder.Services.AddKeyedSingleton(resource, (services, _) => new ServerRunner(resource, address, services));
        builder.Services.AddSingleton<IHostedService>(Runner);
        builder.Services.AddHealthChecks().Add(new(check, Runner, HealthStatus.Unhealthy, tags: null));
        return server
            .WithInitialState(new() { ResourceType = "Coordination", State = KnownResourceStates.NotStarted, Properties = [] })
            .WithIconName("Database")
            .WithHealthCheck(check)
            .OnInitializeResource((_, initialize, cancellationToken) => resource.HasAnnotationOfType<ExplicitStartupAnnotation>()
                ? Task.CompletedTask
                : Runner(initialize.Services).StartServerAsync(cancellationToken))
            .WithLifecycleCommands(Runner);

        ServerRunner Runner(IServiceProvider services) => services.GetRequiredKeyedService<ServerRunner>(resource);
    }

    /// <summary>Keeps the server's data in a directory, so that it survives a restart of the AppHost.</summary>
    /// <param name="builder">The resource builder.</param>
    /// <param name="path">The directory, which is created if necessary. A relative path starts at the AppHost's directory.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static IResourceBuilder<CoordinationResource> WithDataDirectory(this IResourceBuilder<CoordinationResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        builder.Resource.Options.DataDirectory = Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory);
        return builder;
    }

    /// <summary>Changes the server's settings. The callback runs each time the server starts.</summary>
    /// <param name="builder">The resource builder.</param>
    /// <param name="configure">A callback that changes the settings.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static IResourceBuilder<CoordinationResource> WithServerOptions(
        this IResourceBuilder<CoordinationResource> builder, Action<CoordinationServerOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        builder.Resource.Options.Configure += configure;
        return builder;
    }
}
