using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that add locks and elected services to an <see cref="ICoordinationBuilder"/>.</summary>
/// <remarks>
/// A keyed builder registers each service under its key. Every method also registers <see cref="IDistributedLockProvider"/> with default
/// options, so locks need no separate call.
/// </remarks>
public static class CoordinationRecipesBuilderExtensions
{
    /// <summary>Registers <see cref="IDistributedLockProvider"/>.</summary>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="basePath">
    /// The parent path of locks that are created by name, or <see langword="null"/> to keep the configured path, which defaults to
    /// <c>/locks</c>.
    /// </param>
    /// <param name="configure">An optional delegate that sets additional options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddLocks(this ICoordinationBuilder builder, string? basePath = null, Action<LockOptions>? configure = null)
    {
        builder.AddRecipes();
        builder.Services.AddOptions<LockOptions>(builder.OptionsName()).Configure(o =>
        {
            o.BasePath = basePath ?? o.BasePath;
            configure?.Invoke(o);
        });
        return builder;
    }

    /// <summary>Registers a background service that runs only on the elected leader.</summary>
    /// <remarks>
    /// You can resolve the service by its type, for example to observe <see cref="ElectedBackgroundService.Latch"/>. If one type is
    /// registered for several paths, resolve it by key: the path, or <c>"key:path"</c> with a keyed builder. The options use that key as
    /// their name, are validated when the host starts, and are shared by all service types on the path. Calling this method again with the
    /// same type and path applies the additional settings to the same service.
    /// </remarks>
    /// <typeparam name="TService">The service type. Its constructor parameters are resolved from the container.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="latchPath">The path of the election. All processes that use this path take part in the same election.</param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The path is not a valid znode path.</exception>
    public static ICoordinationBuilder AddElectedService<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>(
        this ICoordinationBuilder builder, string latchPath, Action<ElectedServiceOptions>? configure = null)
        where TService : ElectedBackgroundService
    {
        builder.AddRecipes();
        ZnodePath path = latchPath;
        object? key = builder.ServiceKey;
        string own = builder.KeyOf(latchPath);
        builder.Services.AddRecipeOptions(own, configure, static options => options.Violation());
        if (builder.Services.Has<TService>(own))
            return builder;

        builder.Services.AddKeyedSingleton(own, (services, _) =>
        {
            RecipeContext context = services.Recipes(key);
            ElectedServiceOptions options = services.OptionsNamed<ElectedServiceOptions>(own);
            TService service = ActivatorUtilities.CreateInstance<TService>(services);
            service.Attach(new LeaderLatch(context, path, options), context.Logger, context.Time, options, services.GetService<IHostApplicationLifetime>());
            return service;
        });
        builder.Services.AddSingleton(services => services.GetRequiredKeyedService<TService>(own));
        builder.Services.AddSingleton<IHostedService>(services => services.GetRequiredKeyedService<TService>(own));
        return builder;
    }

    /// <summary>Adds a health check for the client's elected services, partitions and jobs, unless a check with the same name is registered.</summary>
    /// <remarks>The check fails while such work keeps failing on this instance, after three failures in a row. It sends no request.</remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the check. The default is <c>background-work</c>, or <c>key:background-work</c> for a keyed client.</param>
    /// <param name="failureStatus">The status to report when the check fails. A failing job is never worse than <c>Degraded</c>.</param>
    /// <param name="tags">Optional tags for filtering health checks.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddBackgroundWorkHealthCheck(
        this ICoordinationBuilder builder, string? name = null, HealthStatus failureStatus = HealthStatus.Degraded, IEnumerable<string>? tags = null)
    {
        builder.AddRecipes();
        object? key = builder.ServiceKey;
        string unique = name ?? builder.KeyOf("background-work");
        builder.Services.AddHealthChecks();
        builder.Services.Configure<HealthCheckServiceOptions>(options =>
        {
            if (options.Registrations.All(check => check.Name != unique))
                options.Registrations.Add(new(unique, Check, failureStatus, tags));
        });
        return builder;

        IHealthCheck Check(IServiceProvider services)
        {
            RecipeContext context = services.Recipes(key);
            return new BackgroundWorkHealthCheck(
                context.Client, [.. services.GetAllIfMarked<JobRunner>().Where(runner => ReferenceEquals(runner.Context, context))]);
        }
    }

    /// <summary>Returns the name of a builder's options: its service key as text, or the default name if it has no key.</summary>
    internal static string OptionsName(this ICoordinationBuilder builder) => builder.ServiceKey?.ToString() ?? Options.Options.DefaultName;

    /// <summary>
    /// Returns the service key of a named recipe: its name, or <c>key:name</c> for a keyed client. The key is a string, so that it can be
    /// used in an attribute.
    /// </summary>
    internal static string KeyOf(this ICoordinationBuilder builder, string name) => builder.ServiceKey is { } key ? $"{key}:{name}" : name;

    internal static bool Has<TService>(this IServiceCollection services, object key) =>
        services.Any(service => service.ServiceType == typeof(TService) && Equals(service.ServiceKey, key));

    /// <summary>Registers the services that every recipe needs. This method is idempotent.</summary>
    internal static void AddRecipes(this ICoordinationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        object? key = builder.ServiceKey;
        string name = builder.OptionsName();
        services.AddMetrics();
        services.TryAddSingleton(static s => new RecipeMetrics(s.GetRequiredService<IMeterFactory>()));
        services.AddOptions<LockOptions>(name)
            .Validate(static o => ZnodePath.Violation(o.BasePath) is null, "LockOptions.BasePath is not a valid znode path.")
            .ValidateOnStart();
        services.AddRecipeOptions<LockOptions>(name, configure: null, static o => LockOptions.HoldTimeViolation(o.MaximumHoldTime));
        AspNetCorePackage.AddTo(services, isDefaultClient: key is null);
        if (key is null)
        {
            services.MarkRegistered<RecipeContext>().TryAddSingleton(s => NewContext(s, s.GetRequiredService<ICoordinationClient>(), name));
            services.TryAddSingleton<IDistributedLockProvider>(s => NewLocks(s, key, name));
        }
        else
        {
            services.TryAddKeyedSingleton(key, (s, k) => NewContext(s, s.GetRequiredKeyedService<ICoordinationClient>(k), name));
            services.TryAddKeyedSingleton<IDistributedLockProvider>(key, (s, _) => NewLocks(s, key, name));
        }
    }

    private static DistributedLockProvider NewLocks(IServiceProvider services, object? key, string name) =>
        new(services.Recipes(key), services.GetRequiredService<IOptionsMonitor<LockOptions>>().Get(name));

    /// <summary>
    /// Returns the client's options, or null if they are invalid, which is harmless if the application created the client.
    /// </summary>
    private static CoordinationOptions? OptionsOf(IServiceProvider services, string name)
    {
        try
        {
            return services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(name);
        }
        catch (OptionsValidationException)
        {
            return null;
        }
    }

    private static RecipeContext NewContext(IServiceProvider services, ICoordinationClient client, string name)
    {
        CoordinationOptions? options = OptionsOf(services, name);
        RecipeContext context = new(
            client,
            services.RecipesLog(),
            options is { DisableMetrics: true } ? RecipeMetrics.None : services.GetRequiredService<RecipeMetrics>(),
            services.GetCoordinationRecipeClock(),
            Traces: options is not { DisableTracing: true });
        services.GetService<IHostApplicationLifetime>()?.ApplicationStopping.Register(context.Cleanups.BeginShutdown);
        return context.ForApplication(services.GetService<IHostEnvironment>()?.ApplicationName);
    }
}
