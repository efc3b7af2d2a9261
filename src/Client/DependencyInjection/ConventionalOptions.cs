using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>Reads the default client's options from the <c>Coordination</c> section and <c>ConnectionStrings:Coordination</c>.</summary>
/// <param name="services">The container, which may have a configuration and an embedded server.</param>
internal sealed class ConventionalOptions(IServiceProvider services) : IConfigureOptions<CoordinationOptions>
{
    public const string Name = "Coordination";
    public const string EntryKey = $"ConnectionStrings:{Name}";
    public const string SectionKey = $"{Name}:{nameof(CoordinationOptions.ConnectionString)}";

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

        Bind(configuration.GetSection(Name), configuration, services.GetService<IHostEnvironment>(), options);
        options.ConnectionString = SettingSources.Latest(configuration, EntryKey, SectionKey) ?? options.ConnectionString;

        if (CoordinationBuilder.EndpointOf(services, key: null) is not { } server)
            return;
        if (server is IEmbeddedEndpoint && options.ConnectionString.Length > 0 && !new EmbeddedServerRules(services, key: null).MayReplaceAddress)
            return;

        // Clear the settings meant for the configured servers now, so that code can still supply those that the embedded server needs.
        options.WasRedirected = options.ConnectionString.Length > 0;
        options.ConnectionString = "";
        options.Tls = new();
        options.Sasl = new();
        options.FollowEnsemble = false;
    }

    /// <summary>Binds a section of the host's configuration and its settings directory, and locates the TLS files that it names.</summary>
    public static void Bind(IConfigurationSection section, IConfiguration? configuration, IHostEnvironment? environment, CoordinationOptions options)
    {
        SettingsDirectoryRules.Bind(section, environment, options);
        CoordinationOptionsBinder.Bind(section, options, key => SettingsDirectoryRules.Overrides(options.Folder, section, key, configuration));
        TlsFileLocator.SearchBesideSettings(options.Tls, configuration, section.Path);
    }

    public static bool IsName(string name) => name.Equals(Name, StringComparison.OrdinalIgnoreCase);
}
