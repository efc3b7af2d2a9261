using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>A base class for tests whose hosts load <c>/config</c> from the embedded server with <c>AddConfiguration</c>.</summary>
public abstract class HostFixture : ConfigurationFixture
{
    /// <summary>The fallback file is in the server's temporary directory, so that it is deleted with the server.</summary>
    protected string Fallback => Path.Combine(Server.DataDirectory, "fallback.json");

    protected static T Current<T>(IHost host) => host.Services.GetRequiredService<IOptionsMonitor<T>>().CurrentValue;

    protected static IConfigurationRoot ConfigurationOf(IHost host) => (IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>();

    protected static async Task<HealthStatus> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;

    protected Dictionary<string, string?> Saved() => new FallbackFile(Fallback, new()).TryRead() ?? [];

    protected IHost BuildHost(Action<ICoordinationBuilder>? add = null, Action<CoordinationConfigurationSource>? configure = null) =>
        NewBuilder(Server.ConnectionString, "/config", add, configure).Build();

    protected HostApplicationBuilder NewBuilder(
        string connectionString, string root, Action<ICoordinationBuilder>? add = null, Action<CoordinationConfigurationSource>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop" });
        builder.Logging.AddProvider(new FakeLoggerProvider(Log)).AddFilter(static (category, _) => category == "Coordination.Recipes");
        ICoordinationBuilder coordination = builder.Services.AddCoordination(connectionString).UseTestClock()
            .AddConfiguration(root, (static source => source.ConnectTimeout = Hang.Limit) + configure);
        add?.Invoke(coordination);
        return builder;
    }
}
