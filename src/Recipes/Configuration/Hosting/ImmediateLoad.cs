using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes;

/// <summary>The values that a source supplies until the host is built and loads them with its own client.</summary>
/// <param name="Error">Why the host must not start. It is thrown by <c>Build()</c>, unless the connection settings have changed by then.</param>
internal sealed record ImmediateLoad(ConfigurationValues Values, ConnectionSettings? Connection, Exception? Error, TimeoutException? Unanswered)
{
    /// <summary>Whether the caller is part of a load, whose client reads the configuration for its own settings.</summary>
    public static AsyncLocal<bool> Running { get; } = new();

    /// <summary>Reads the values with a temporary client, which has the settings that are registered so far. Nothing is written.</summary>
    /// <returns>Null if the client uses an embedded server, which is available only once the host is built.</returns>
    [SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Adding a source is synchronous.")]
    public static ImmediateLoad? Run(IServiceCollection registered, IConfiguration configuration, CoordinationConfigurationSource source)
    {
        IServiceCollection services = new ServiceCollection();
        foreach (ServiceDescriptor service in registered)
            services.Add(service);

        // A container does not dispose instances. It would dispose the application's configuration and log providers.
        services.AddSingleton(configuration).AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);

        // OpenTelemetry would end every client's metrics with this container's meters. Crash recovery would have no time to finish.
        services.PostConfigureAll<CoordinationOptions>(static options => (options.DisableMetrics, options.RecoveryDirectory) = (true, null));
        using IDisposable blocked = BlockedPoolThread.Replace();
        ServiceProvider container = services.BuildServiceProvider();
        ConfigurationRegistration final = source.Registration;
        ConfigurationRegistration temporary = new() { UsesHostClient = true, ClientKey = final.ClientKey, IsUnderTestHost = final.IsUnderTestHost, Print = final.Print };
        Running.Value = true;
        try
        {
            if (HostClient.Connect(container, source, temporary) is not null)
                return null;

            // The message of a timeout asks the source's client why it is not connected.
            final.Client = temporary.Client;
            using var provider = new CoordinationConfigurationProvider(source, temporary);
            provider.Load();
            return new(provider.Values, temporary.Connection, Error: null, provider.State.Failure as TimeoutException);
        }
        catch (Exception e)
        {
            // The application can fail for lack of a value before it reaches Build().
            final.Print($"Warning: The stored configuration under {source.Root} is not available before Build(). {e.Message}");
            return new(ConfigurationValues.Empty, temporary.Connection, e, Unanswered: null);
        }
        finally
        {
            final.Client = null;
            Task.WaitAny(Task.Run(() => container.DisposeAsync().AsTask()));
            Running.Value = false;
        }
    }
}
