using Coordination.Protocol;
using Coordination.Server;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that let several hosts share one embedded server.</summary>
public static class EmbeddedServerServiceCollectionExtensions
{
    /// <summary>Connects the host's clients to a running embedded server in place of their configured servers.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="server">The server. The caller remains responsible for disposing it.</param>
    /// <returns>The same collection, so that calls can be chained.</returns>
    public static IServiceCollection UseEmbeddedCoordinationServer(this IServiceCollection services, EmbeddedServer server)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(server);
        return services.AddSingleton<ICoordinationEndpoint>(new RunningServer(server.ConnectionString, server.Authenticates, server.IsTemporary));
    }

    private sealed record RunningServer(string ConnectionString, bool Authenticates, bool IsTemporary) : IEmbeddedEndpoint
    {
        public Task Ready => Task.CompletedTask;

        public void EnsureStarted()
        {
        }

        public void Attach(IAsyncDisposable client)
        {
        }
    }
}
