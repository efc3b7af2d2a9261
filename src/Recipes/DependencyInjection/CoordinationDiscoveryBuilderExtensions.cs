using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that add service registration and discovery to an <see cref="ICoordinationBuilder"/>.</summary>
public static class CoordinationDiscoveryBuilderExtensions
{
    /// <summary>Registers this application as a service instance after it has started, and deregisters it when it begins to stop.</summary>
    /// <remarks>
    /// The registration is available as a keyed <see cref="IServiceRegistration"/> service. Its key is the service name, or
    /// <c>"key:name"</c> with a keyed builder, and its options use that key as their name. Calling this method again with the same name
    /// applies the additional settings to the same registration. The host fails to start if the options are invalid, or if the
    /// application has no ASP.NET Core server and they specify neither a port nor <see cref="ServiceRegistrationOptions.Urls"/>.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="serviceName">The name of the service.</param>
    /// <param name="configure">An optional delegate that sets the port, address and other options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The service name is not a valid znode name.</exception>
    public static ICoordinationBuilder AddServiceRegistration(
        this ICoordinationBuilder builder, string serviceName, Action<ServiceRegistrationOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(serviceName);
        builder.AddRecipes();
        _ = ZnodePath.Root / serviceName;
        object? key = builder.ServiceKey;
        string own = builder.KeyOf(serviceName);
        builder.Services.AddRecipeOptions<ServiceRegistrationOptions>(own, configure, ServiceRegistrationRules.Violation);
        if (builder.Services.Has<IServiceRegistration>(own))
            return builder;

        // Always add the health check services, because it is not yet known whether the options set a readiness tag.
        builder.Services.AddHealthChecks();
        builder.Services.Configure<HostedServiceNames>(names => names.All.Add(serviceName));
        builder.Services.AddKeyedSingleton(own, (services, _) => new HostedServiceRegistration(
            services.Recipes(key),
            services,
            services.GetRequiredService<IHostApplicationLifetime>(),
            serviceName,
            services.OptionsNamed<ServiceRegistrationOptions>(own)));
        builder.Services.AddKeyedSingleton<IServiceRegistration>(
            own, static (services, name) => services.GetRequiredKeyedService<HostedServiceRegistration>(name));
        builder.Services.AddSingleton<IHostedService>(services => services.GetRequiredKeyedService<HostedServiceRegistration>(own));
        return builder;
    }

    /// <summary>Registers <see cref="IServiceDirectory"/>. Its named options use the same name as the client's options.</summary>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddServiceDirectory(this ICoordinationBuilder builder, Action<ServiceDirectoryOptions>? configure = null)
    {
        builder.AddRecipes();
        string name = builder.OptionsName();
        builder.Services.AddRecipeOptions(name, configure, static options => options.Violation());
        if (builder.ServiceKey is { } key)
            builder.Services.TryAddKeyedSingleton<IServiceDirectory>(key, (services, k) => NewDirectory(services, k, name));
        else
            builder.Services.TryAddSingleton<IServiceDirectory>(services => NewDirectory(services, key: null, name));
        return builder;
    }

    private static IServiceDirectory NewDirectory(IServiceProvider services, object? key, string name)
    {
        ServiceDirectoryOptions options = services.OptionsNamed<ServiceDirectoryOptions>(name);
        return ServicePaths.OpenDirectory(services.Recipes(key), ServicePaths.Explicit(options.BasePath));
    }
}
