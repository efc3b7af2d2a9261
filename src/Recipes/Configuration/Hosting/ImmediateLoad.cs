using System.Collections.Concurrent;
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
    private static readonly ConcurrentDictionary<IConfiguration, bool> Loading = new();

    /// <summary>Marks the code that has added a source. The client's threads do not inherit it, and must not wait for their own load.</summary>
    public static AsyncLocal<bool> IsApplication { get; } = new();

    /// <summary>Whether the caller is part of a load, whose client reads the configuration for its own settings and hooks.</summary>
    public static bool IsReading(IConfiguration configuration) => Loading.ContainsKey(configuration) && !IsApplication.Value;

    /// <summary>Reads the values with a temporary client, which has the settings that are registered so far. Nothing is written.</summary>
    /// <returns>Null if the client uses an embedded server, which is available only once the host is built.</returns>
    [SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Adding a source is synchronous.")]
    public static ImmediateLoad? Run(
        IServiceCollection registered, IConfiguration configuration, CoordinationConfigurationSource source, Func<IServiceProvider, StartPolicy> policyIn)
    {
        IServiceCollection services = new ServiceCollection();
        bool hasSharedObject = false;
        foreach (ServiceDescriptor service in registered)
            services.Add(service.ImplementationFactory is { } create ? new(service.ServiceType, s => Track(create(s)), service.Lifetime) : service);

        // A container does not dispose instances. It would dispose the application's configuration and log providers.
        services.AddSingleton(configuration).AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);

        // OpenTelemetry would end every client's metrics with this container's meters. Crash recovery would have no time to finish.
        services.PostConfigureAll<CoordinationOptions>(static options => (options.DisableMetrics, options.RecoveryDirectory) = (true, null));
        using IDisposable blocked = BlockedPoolThread.Replace();
        ServiceProvider container = services.BuildServiceProvider();
        StartPolicy? policy = null;
        (Loading[configuration], IsApplication.Value) = (true, false);
        try
        {
            if ((policy = policyIn(container)).Server is not null)
                return null;

            using var provider = new CoordinationConfigurationProvider(source, policy);
            provider.Load();
            ConfigurationValues usable = provider.Values.Keys.Where(StopsSerilog).Aggregate(provider.Values, static (values, pair) => values.Without(pair.Key));
            return new(usable, policy.Connection, Error: null, provider.State.Failure as TimeoutException);
        }
        catch (Exception e)
        {
            // The application can fail for lack of a value before it reaches Build().
            source.Dependencies.Print($"Warning: The stored configuration under {source.Root} is not available before Build(). {e.Message}");
            return new(ConfigurationValues.Empty, policy?.Connection, e, Unanswered: null);
        }
        finally
        {
            Task.WaitAny(Task.Run(() => (hasSharedObject ? policy?.Client : (IAsyncDisposable)container)?.DisposeAsync().AsTask() ?? Task.CompletedTask));
            IsApplication.Value = Loading.TryRemove(configuration, out _);
        }

        // A factory of the application can return an object that it goes on using, which the container would dispose.
        object Track(object created)
        {
            hasSharedObject |= created is (IDisposable or IAsyncDisposable) and not ICoordinationClient && created.GetType().Namespace?.Split('.')[0] != nameof(Coordination);
            return created;
        }
    }

    /// <summary>Serilog throws if it starts with a level that it does not know, such as <c>Trace</c>, but ignores one that arrives later.</summary>
    private static bool StopsSerilog(KeyValuePair<string, string?> pair) => KeySections.IsAtOrUnder(pair.Key, "Serilog:MinimumLevel")
        && pair.Value?.Trim().ToUpperInvariant() is not (null or "" or "VERBOSE" or "DEBUG" or "INFORMATION" or "WARNING" or "ERROR" or "FATAL" or ['$', ..])
        && !pair.Key.EndsWith("ControlledBy", StringComparison.OrdinalIgnoreCase);
}
