using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>Gives a source the application's client.</summary>
internal static class HostClient
{
    /// <returns>The embedded server that the source must start, or null.</returns>
    public static ICoordinationEndpoint? Connect(
        IServiceProvider services, CoordinationConfigurationSource source, ConfigurationRegistration registration)
    {
        object? key = registration.ClientKey;
        IHostEnvironment host = services.GetRequiredService<IHostEnvironment>();
        try
        {
            source.ConnectionString = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(key?.ToString()).ConnectionString;
            ConnectionSettings settings = new(services, key);
            registration.Fallback = FallbackFile.Locate(source, host.EnvironmentName, host.ApplicationName, settings.FallbackDirectory);
            (registration.Client, registration.Connection) = (services.OfClient<ICoordinationClient>(key), settings);
        }
        catch (Exception e) when (registration.Tool is not null)
        {
            // A build machine often lacks the certificates and secrets that the settings name.
            registration.Offline = e;
            return null;
        }

        registration.IsDeployed = source.ConnectionString.Length > 0 && !(host.IsDevelopment() || registration.IsUnderTestHost || registration.AcceptsLocalSettings);
        if (source.ConnectionString.Length > 0)
            return null;

        ICoordinationEndpoint? server = (key is null ? null : services.GetKeyedService<ICoordinationEndpoint>(key)) ?? services.GetService<ICoordinationEndpoint>();
        if (registration.Tool is not null)
        {
            registration.Offline = new InvalidOperationException(OneLine(server is null
                ? "No server is configured. Set ConnectionStrings:Coordination to use one."
                : "A build tool does not open the data of an embedded server."));

            // A developer's embedded server is never available to a tool, and the local settings name that developer's database.
            if (server is not null && host.IsDevelopment())
                (registration.AcceptsLocalSettings, registration.Immediate) = (true, null);
            return null;
        }

        source.ConnectionString = "the embedded server";
        registration.HasTemporaryServer = server is { IsTemporary: true };
        return server;
    }
}
