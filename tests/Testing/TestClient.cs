using Coordination.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Testing;

/// <summary>
/// Creates clients whose failure timeouts fire only when the test advances their clock, so that a busy machine cannot fail a test.
/// </summary>
/// <remarks>
/// The clock drives the connect and operation timeouts, the heartbeats, the session deadline and the status probes. Reconnect and retry
/// delays, the cleanup of lock parent znodes and the close timeout use real time. A client with a stopped clock sends no heartbeats, so
/// stop its server's clock too. If the server runs in real time, pass <see cref="TimeProvider.System"/>.
/// </remarks>
public static class TestClient
{
    /// <summary>Creates a client. If <paramref name="clock"/> is null, its failure timeouts never fire.</summary>
    public static CoordinationClient Create(string connectionString, Action<CoordinationOptions>? configure = null, TimeProvider? clock = null)
    {
        var options = new CoordinationOptions { ConnectionString = connectionString };
        configure?.Invoke(options);
        return From(options, services: null, clock);
    }

    /// <summary>
    /// Creates a client from options. To control reconnect and retry delays too, pass a clock as <paramref name="pauses"/>.
    /// </summary>
    public static CoordinationClient From(
        CoordinationOptions options, CoordinationClientServices? services = null, TimeProvider? clock = null, TimeProvider? pauses = null)
    {
        services ??= new();
        services.Time = TimeOf(clock, pauses);
        return new(options, services);
    }

    /// <summary>Makes a client in a service container use a test clock, as <see cref="Create"/> does.</summary>
    public static ICoordinationBuilder UseTestClock(this ICoordinationBuilder builder, TimeProvider? clock = null)
    {
        builder.Services.Configure<CoordinationHooks>(CoordinationBuilder.NameOf(builder.ServiceKey), hooks => hooks.Time = TimeOf(clock, null));
        return builder;
    }

    private static ClientTime TimeOf(TimeProvider? clock, TimeProvider? pauses) => new(clock ?? new ObservedTimeProvider(), pauses ?? TimeProvider.System);
}
