using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.Extensions.Hosting;

/// <summary>Settings for <c>AddCoordinationClient</c>, bound from the configuration section <c>Coordination:&lt;name&gt;</c>.</summary>
public sealed class CoordinationClientSettings
{
    /// <summary>
    /// Gets or sets the servers and an optional chroot. Of <c>ConnectionStrings:&lt;name&gt;</c> and the value in the section, the one
    /// from the later configuration source is used. A value set in code takes precedence over both.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <summary>Gets or sets a value indicating whether the health check is disabled.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>Gets or sets a value indicating whether tracing is disabled.</summary>
    public bool DisableTracing { get; set; }

    /// <summary>Gets or sets a value indicating whether metrics are disabled.</summary>
    public bool DisableMetrics { get; set; }
}

/// <summary>Extension methods that register a client from a named connection string, such as one provided by .NET Aspire.</summary>
public static class CoordinationHostingExtensions
{
    /// <summary>
    /// Registers a client for a named connection string, with a health check. Other <see cref="CoordinationOptions"/>
    /// are bound from the configuration section <c>Coordination:&lt;name&gt;</c>.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prefer <c>builder.AddCoordination()</c> from Coordination.Recipes, unless the connection string has another name, as with Aspire.
    /// </para>
    /// <para>
    /// The health check is degraded while the client has no session. To report another status, pass it to
    /// <see cref="CoordinationBuilderExtensions.AddHealthCheck"/>.
    /// </para>
    /// <para>The client emits traces and metrics. To collect them, subscribe to them, even if you use Aspire's ServiceDefaults:</para>
    /// <code>
    /// builder.Services.AddOpenTelemetry()
    ///     .WithTracing(tracing => tracing.AddSource("Coordination"))
    ///     .WithMetrics(metrics => metrics.AddMeter("Coordination"));
    /// </code>
    /// </remarks>
    /// <param name="builder">The host application builder.</param>
    /// <param name="connectionName">The name of an entry in the <c>ConnectionStrings</c> section.</param>
    /// <param name="configure">An optional callback that changes the settings after they are read from configuration.</param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    /// <exception cref="InvalidOperationException">The connection string is not configured.</exception>
    public static ICoordinationBuilder AddCoordinationClient(
        this IHostApplicationBuilder builder, string connectionName, Action<CoordinationClientSettings>? configure = null) =>
        Add(builder, connectionName, configure, static (services, _, set) => services.AddCoordination(set));

    /// <summary>
    /// Registers a client like <see cref="AddCoordinationClient"/>, with the connection name as its service key. Use it to connect to more
    /// than one ensemble.
    /// </summary>
    /// <param name="builder">The host application builder.</param>
    /// <param name="connectionName">The name of an entry in the <c>ConnectionStrings</c> section. It is also the service key.</param>
    /// <param name="configure">An optional callback that changes the settings after they are read from configuration.</param>
    /// <returns>A builder for adding recipes, health checks and callbacks to the client.</returns>
    /// <exception cref="InvalidOperationException">The connection string is not configured.</exception>
    public static ICoordinationBuilder AddKeyedCoordinationClient(
        this IHostApplicationBuilder builder, string connectionName, Action<CoordinationClientSettings>? configure = null) =>
        Add(builder, connectionName, configure, static (services, key, set) => services.AddKeyedCoordination(key, set));

    private static ICoordinationBuilder Add(
        IHostApplicationBuilder builder,
        string name,
        Action<CoordinationClientSettings>? configure,
        Func<IServiceCollection, string, Action<CoordinationOptions>, ICoordinationBuilder> register)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        IConfigurationSection section = builder.Configuration.GetSection($"Coordination:{name}");
        var settings = new CoordinationClientSettings();
        section.Bind(settings);

        // ConnectionStrings:Coordination belongs with the Coordination section, whichever method reads it.
        IConfigurationSection[] sections = ConventionalOptions.IsName(name) ? [section, builder.Configuration.GetSection(name)] : [section];
        settings.ConnectionString = SettingSources.Latest(
            builder.Configuration, [$"ConnectionStrings:{name}", .. sections.Select(static each => $"{each.Path}:ConnectionString")]);
        configure?.Invoke(settings);
        bool hasFolder = SettingsDirectoryRules.IsSet(section) || SettingsDirectoryRules.IsSet(builder.Configuration.GetSection(ConventionalOptions.Name));
        if (string.IsNullOrEmpty(settings.ConnectionString) && !hasFolder && BuildTool.Current is null)
        {
            throw new InvalidOperationException(OneLine(
                $"The connection string '{name}' is not configured. Set ConnectionStrings:{name} or Coordination:{name}:ConnectionString. "
                + "In a test with an embedded server, in the Development environment, set a placeholder on the web host builder: "
                + $"UseSetting(\"ConnectionStrings:{name}\", \"unused\")."));
        }

        ICoordinationBuilder client = register(builder.Services, name, options =>
        {
            foreach (IConfigurationSection each in Enumerable.Reverse(sections))
                ConventionalOptions.Bind(each, builder.Configuration, builder.Environment, options);
            options.ConnectionString = settings.ConnectionString ?? options.Folder?.Address ?? "";
            options.DisableTracing = settings.DisableTracing;
            options.DisableMetrics = settings.DisableMetrics;
        });
        return settings.DisableHealthChecks ? client : client.AddHealthCheck();
    }
}
