using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that add live configuration and live options to an <see cref="ICoordinationBuilder"/>.</summary>
/// <remarks>
/// Each method also registers the health check <c>coordination-configuration</c>. It is degraded while the latest values cannot be loaded
/// or are invalid.
/// </remarks>
public static class CoordinationConfigurationBuilderExtensions
{
    private const string UsesReflection = "Binding and data annotations use reflection. Use the overload that takes a delegate.";

    private const DynamicallyAccessedMemberTypes Members =
        DynamicallyAccessedMemberTypes.PublicParameterlessConstructor | DynamicallyAccessedMemberTypes.PublicProperties;

    /// <summary>Adds a znode subtree to the application's configuration. The source uses this client's settings and session.</summary>
    /// <remarks>
    /// The values are loaded when the host is built or, outside Development and test hosts, at an earlier first read. There, a missing root
    /// also fails the start, unless the source is optional, has a fallback file or uses a server in this host,
    /// or no root exists yet in a settings directory's chroot.
    /// <see cref="CoordinationConfigurationSource.ReloadDelay"/> defaults to 15 ms.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="path">The path of the subtree to read.</param>
    /// <param name="configure">An optional delegate that sets additional options, except for those of the connection.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="InvalidOperationException">
    /// The services are not those of an <see cref="IHostApplicationBuilder"/>, or the path or an option is invalid.
    /// </exception>
    public static ICoordinationBuilder AddConfiguration(
        this ICoordinationBuilder builder, string path, Action<CoordinationConfigurationSource>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(path);
        builder.AddRecipes();
        object? context = builder.Services
            .LastOrDefault(static service => service.ServiceType == typeof(HostBuilderContext) && !service.IsKeyedService)?.ImplementationInstance;
        if (context is not HostBuilderContext { Configuration: IConfigurationManager configuration, HostingEnvironment: var environment })
        {
            throw new InvalidOperationException(
                "AddConfiguration needs the services of a WebApplicationBuilder or HostApplicationBuilder. Without one, call "
                + "AddCoordination(connectionString, root) on the configuration builder.");
        }

        var source = new CoordinationConfigurationSource { Root = path, ReloadDelay = TimeSpan.FromMilliseconds(15) };
        configure?.Invoke(source);
        if (source is not { ConnectionString.Length: 0, Credentials.Count: 0, Tls.Enabled: false, Sasl.Mechanism: SaslMechanism.None })
        {
            throw new InvalidOperationException(
                "AddConfiguration uses the application's client. Set ConnectionString, Credentials, Sasl and Tls in the client's options, "
                + "for example in the Coordination section, and not on the source.");
        }

        object? key = builder.ServiceKey;
        new HostedSource(source, key).AddTo(builder.Services, configuration, environment);
        HostConfiguration.AddTo(builder.Services);
        builder.Services.AddKeyedSingleton(
            key, (services, _) => new ConfigurationWriter(services.Recipes(key).Client, source) { Logger = services.RecipesLog() });
        builder.Services.AddKeyedSingleton<IConfigurationWriter>(key, (services, _) => services.OfClient<ConfigurationWriter>(key));
        return builder;
    }

    /// <summary>
    /// Binds options to a configuration section and validates their data annotations. You can then inject
    /// <see cref="IOptions{TOptions}"/>, whose value is always the current one, <see cref="IOptionsMonitor{TOptions}"/> and <see cref="IObservable{T}"/>.
    /// </summary>
    /// <remarks>
    /// If a change fails binding or any registered options validation, the last valid object stays in use, the reason is logged, the health
    /// check is degraded and the fallback file is not updated. Invalid values at startup make <c>Build()</c> throw, unless the source has a
    /// fallback file or is optional.
    /// </remarks>
    /// <typeparam name="TOptions">The options type.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="section">The path of the configuration section, or an empty string for the whole configuration.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    [RequiresDynamicCode(UsesReflection)]
    [RequiresUnreferencedCode(UsesReflection)]
    public static ICoordinationBuilder AddLiveOptions<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.All)] TOptions>(
        this ICoordinationBuilder builder, string section)
        where TOptions : class => builder.AddLiveOptions<TOptions>(Options.Options.DefaultName, section);

    /// <summary>
    /// Registers named live options like <see cref="AddLiveOptions{TOptions}(ICoordinationBuilder, string)"/>. Read them with
    /// <see cref="IOptionsMonitor{TOptions}.Get"/>, or inject <see cref="IObservable{T}"/> with the name as its service key.
    /// </summary>
    /// <typeparam name="TOptions">The options type.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the options instance.</param>
    /// <param name="section">The path of the configuration section, or an empty string for the whole configuration.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    [RequiresDynamicCode(UsesReflection)]
    [RequiresUnreferencedCode(UsesReflection)]
    public static ICoordinationBuilder AddLiveOptions<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.All)] TOptions>(
        this ICoordinationBuilder builder, string name, string section)
        where TOptions : class
    {
        Register<TOptions>(builder, name, section, static (values, options) => StrictBinder.Bind(values, options, custom: null))
            .ValidateDataAnnotations();
        return builder;
    }

    /// <summary>
    /// Registers live options like <see cref="AddLiveOptions{TOptions}(ICoordinationBuilder, string)"/>, but binds them with a delegate and
    /// does not validate data annotations. Use this overload with trimming and Native AOT.
    /// </summary>
    /// <typeparam name="TOptions">The options type.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="section">The path of the configuration section, or an empty string for the whole configuration.</param>
    /// <param name="bind">A delegate that fills the options from the section, such as <c>(values, options) => values.Bind(options)</c>.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddLiveOptions<[DynamicallyAccessedMembers(Members)] TOptions>(
        this ICoordinationBuilder builder, string section, Action<IConfiguration, TOptions> bind)
        where TOptions : class => builder.AddLiveOptions(Options.Options.DefaultName, section, bind);

    /// <summary>Registers named live options that are bound with a delegate. Use this overload with trimming and Native AOT.</summary>
    /// <typeparam name="TOptions">The options type.</typeparam>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="name">The name of the options instance.</param>
    /// <param name="section">The path of the configuration section, or an empty string for the whole configuration.</param>
    /// <param name="bind">A delegate that fills the options from the section, such as <c>(values, options) => values.Bind(options)</c>.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static ICoordinationBuilder AddLiveOptions<[DynamicallyAccessedMembers(Members)] TOptions>(
        this ICoordinationBuilder builder, string name, string section, Action<IConfiguration, TOptions> bind)
        where TOptions : class
    {
        ArgumentNullException.ThrowIfNull(bind);
        Register<TOptions>(builder, name, section, (values, options) => BindWith(bind, values, options));
        return builder;
    }

    /// <summary>
    /// Binds options with the application's delegate, and checks that no value was dropped, because the delegate may call the reflection
    /// binder. Native AOT skips the check, because its generated binder drops no values.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The check applies only if the delegate binds like reflection.")]
    private static void BindWith<TOptions>(Action<IConfiguration, TOptions> bind, IConfiguration values, TOptions options)
        where TOptions : class
    {
        if (RuntimeFeature.IsDynamicCodeSupported)
            StrictBinder.Bind(values, options, bind);
        else
            bind(values, options);
    }

    private static OptionsBuilder<TOptions> Register<[DynamicallyAccessedMembers(Members)] TOptions>(
        ICoordinationBuilder builder, string name, string section, Action<IConfiguration, TOptions> bind)
        where TOptions : class
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(section);
        builder.AddRecipes();
        IServiceCollection services = builder.Services;
        HostConfiguration.AddTo(services);
        LiveOptionsFactory<TOptions>.AddTo(services);
        if (name.Length == 0)
            CurrentOptions<TOptions>.AddTo(services);
        if (!services.Any(service => service.ImplementationInstance is LiveOptionsBinding live && live.Type == typeof(TOptions) && live.Name == name))
        {
            services.AddSingleton<IOptionsChangeTokenSource<TOptions>>(
                s => new ConfigurationChangeTokenSource<TOptions>(name, s.GetRequiredService<IConfiguration>()));
            services.MarkRegistered<LiveOptionsBinding>()
                .AddSingleton(new LiveOptionsBinding(typeof(TOptions), name, s => s.GetRequiredService<LiveOptionsFactory<TOptions>>().Instances[name]));
            services.TryAddKeyedSingleton(
                name.Length == 0 ? null : name, (s, _) => s.GetRequiredService<IOptionsMonitor<TOptions>>().Observe(name, logger: s.RecipesLog()));
        }

        return services.AddOptions<TOptions>(name)
            .Configure<IConfiguration>((options, root) => bind(SectionOf(root, section), options))
            .ValidateOnStart();
    }

    /// <summary>
    /// Returns the section to bind, or throws if it is a single value. The binder would skip such a section, and the options would silently
    /// keep their defaults.
    /// </summary>
    private static IConfiguration SectionOf(IConfiguration root, string path)
    {
        if (path.Length == 0)
            return root;

        IConfigurationSection section = root.GetSection(path);
        return string.IsNullOrEmpty(section.Value) || section.GetChildren().Any()
            ? section
            : throw new UnbindableException(
                $"The section '{path}' is a single value. Write one znode per property, or use the JsonDocument layout.");
    }
}
