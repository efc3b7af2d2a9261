using System.Diagnostics.Metrics;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Extension methods that register clients. A client is a singleton that connects on first use and is disposed by the container.
/// </summary>
public static class CoordinationServiceCollectionExtensions
{
    /// <summary>Registers a client that takes its settings from the application's configuration, or connects to an embedded server.</summary>
    /// <remarks>
    /// Prefer <c>builder.AddCoordination()</c> from Coordination.Recipes, unless you have only the services or the client package.
    /// Options are bound from the <c>Coordination</c> section. Of <c>ConnectionStrings:Coordination</c> and the section's connection string,
    /// the one from the later configuration source is used. If an in-process server is registered as <see cref="ICoordinationEndpoint"/>,
    /// the client connects to it and ignores the settings that are meant for the configured servers. With
    /// <c>AddEmbeddedCoordinationServer</c> outside development and tests, a connection string fails the start instead.
    /// <c>Coordination:SettingsDirectory</c> names a folder from <c>coordination app add</c>, whose settings override those of settings files.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    public static ICoordinationBuilder AddCoordination(this IServiceCollection services) =>
        Add(services, null, static options => ConventionalOptions.AddTo(options.Services));

    /// <summary>Registers a client for a connection string.</summary>
    /// <remarks>Prefer <c>builder.AddCoordination()</c> from Coordination.Recipes, unless the container has no configuration.</remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="connectionString">The servers and an optional chroot. See <see cref="CoordinationOptions.ConnectionString"/>.</param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    public static ICoordinationBuilder AddCoordination(this IServiceCollection services, string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        return Add(services, null, options => options.Configure(o => o.ConnectionString = connectionString));
    }

    /// <summary>Registers a client whose options are set by a callback.</summary>
    /// <remarks>Prefer <c>builder.AddCoordination()</c> from Coordination.Recipes, unless you set all options in code.</remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">A callback that sets the options.</param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    public static ICoordinationBuilder AddCoordination(this IServiceCollection services, Action<CoordinationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return Add(services, null, options => options.Configure(configure));
    }

    /// <summary>Registers a client whose options are bound from configuration.</summary>
    /// <remarks>Prefer <c>builder.AddCoordination()</c> from Coordination.Recipes, unless the options are in another section.</remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="section">The configuration section to bind to <see cref="CoordinationOptions"/>.</param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    public static ICoordinationBuilder AddCoordination(this IServiceCollection services, IConfigurationSection section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return Add(services, null, options => BindSection(options, section));
    }

    /// <summary>Registers a keyed client. Use it to connect to more than one ensemble.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="key">The service key. Its string form is the name of the client's options.</param>
    /// <param name="configure">
    /// A callback that sets the options, or <see langword="null"/> to connect to the endpoint registered with the same key or, if there is
    /// none, the endpoint registered without a key.
    /// </param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    public static ICoordinationBuilder AddKeyedCoordination(
        this IServiceCollection services, object key, Action<CoordinationOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Add(services, key, options =>
        {
            if (configure is not null)
                options.Configure(configure);
        });
    }

    /// <summary>Registers a keyed client whose options are bound from configuration.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="key">The service key. Its string form is the name of the client's options.</param>
    /// <param name="section">The configuration section to bind to <see cref="CoordinationOptions"/>.</param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    public static ICoordinationBuilder AddKeyedCoordination(this IServiceCollection services, object key, IConfigurationSection section)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(section);
        return Add(services, key, options => BindSection(options, section));
    }

    private static void BindSection(OptionsBuilder<CoordinationOptions> options, IConfigurationSection section)
    {
        bool isConventional = options.Name.Length == 0 && ConventionalOptions.IsName(section.Path);
        options.Configure<IServiceProvider>((o, services) =>
        {
            IConfiguration? host = services.GetService<IConfiguration>();
            ConventionalOptions.Bind(section, host, services.GetService<IHostEnvironment>(), o);

            // The section can belong to another configuration than the host's, and code can have set the address already.
            bool isAsBound = o.ConnectionString == (host?[ConventionalOptions.SectionKey] ?? "") || o.ConnectionString == o.Folder?.Address;
            if (isConventional && host is not null && isAsBound)
                o.ConnectionString = SettingSources.Latest(host, ConventionalOptions.SectionKey, ConventionalOptions.EntryKey) ?? o.ConnectionString;
        });
        options.Services.AddSingleton<IOptionsChangeTokenSource<CoordinationOptions>>(
            new ConfigurationChangeTokenSource<CoordinationOptions>(options.Name, section));
    }

    private static CoordinationBuilder Add(IServiceCollection services, object? key, Action<OptionsBuilder<CoordinationOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        var builder = new CoordinationBuilder(services, key);
        OptionsBuilder<CoordinationOptions> options = services.AddOptions<CoordinationOptions>(builder.OptionsName);
        configure(options);

        // If the client is already registered, this call only adds settings to it.
        if (services.Any(service => service.ServiceType == typeof(CoordinationClient) && Equals(service.ServiceKey, key)))
            return builder;

        services.AddSingleton(builder);
        SettingsDirectoryRules.AddTo(builder);
        options.PostConfigure(static o => o.Folder?.UseSecretFiles(o.Tls));
        options.PostConfigure<IServiceProvider>(SettingsDirectoryRules.ChooseAddress);
        options.PostConfigure<IServiceProvider>((o, s) => new EmbeddedServerRules(s, key).Apply(o));
        options.PostConfigure<IServiceProvider>(static (o, s) => TlsFileLocator.SearchContentRoot(o.Tls, s));
        options.ValidateOnStart();
        if (BuildTool.Current is not null)
            services.Replace(ServiceDescriptor.Transient<IStartupValidator, BuildToolStartupValidator>());
        services.AddMetrics();
        services.AddSingleton<IValidateOptions<CoordinationOptions>>(s => new CoordinationOptionsValidator(builder.OptionsName, s, key));
        services.AddSingleton<IHostedService>(s => new ConnectionAtStart(s, builder.OptionsName, key));
        if (key is null)
        {
            services.TryAddSingleton(s => NewClient(s, builder));
            services.TryAddSingleton<ICoordinationClient>(static s => s.GetRequiredService<CoordinationClient>());
        }
        else
        {
            services.TryAddKeyedSingleton(key, (s, _) => NewClient(s, builder));
            services.TryAddKeyedSingleton<ICoordinationClient>(key, static (s, k) => s.GetRequiredKeyedService<CoordinationClient>(k));
        }

        return builder;
    }

    private static CoordinationClient NewClient(IServiceProvider services, CoordinationBuilder builder)
    {
        CoordinationOptions options = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(builder.OptionsName);
        CoordinationHooks hooks = services.GetRequiredService<IOptionsMonitor<CoordinationHooks>>().Get(builder.OptionsName);
        hooks = new EmbeddedServerRules(services, builder.ServiceKey).Apply(hooks, options);
        SettingsDirectoryRules.WarnOfUnknownSource(options, services);
        IHostedServer? hosted = BuildTool.Current is null && options.ConnectionString.Length > 0 ? HostedServerOf(services, builder) : null;
        hosted?.StartIfEarly();
        return new(options, new()
        {
            Logger = CoordinationBuilder.LoggerOf(services),
            MeterFactory = services.GetService<IMeterFactory>(),
            Name = builder.ServiceKey?.ToString(),
            ConfigureRetry = hooks.ConfigureRetry,
            ConfigureCallRetry = hooks.ConfigureCallRetry,
            ConfigureTls = hooks.ConfigureTls,
            ChooseAccess = hooks.ChooseAccess,
            Time = hooks.Time,
            Endpoint = CoordinationBuilder.EndpointOf(services, builder.ServiceKey),
            HostedServer = hosted,
        });
    }

    private static IHostedServer? HostedServerOf(IServiceProvider services, CoordinationBuilder builder)
    {
        IHostedServer? server = services.GetService<IHostedServer>();
        if (server is null)
            builder.HadClientWithoutServer = true;
        else if (builder.HadClientWithoutServer && server.StartsEarly)
            CoordinationBuilder.LoggerOf(services).ServerRegisteredTooLate();
        return server;
    }
}
