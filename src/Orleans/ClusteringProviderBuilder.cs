using Coordination.OrleansClustering;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans;
using Orleans.Hosting;
using Orleans.Providers;

[assembly: RegisterProvider("Coordination", "Clustering", "Silo", typeof(ClusteringProviderBuilder))]
[assembly: RegisterProvider("Coordination", "Clustering", "Client", typeof(ClusteringProviderBuilder))]

namespace Coordination.OrleansClustering;

/// <summary>Applies the section <c>Orleans:Clustering</c> when its <c>ProviderType</c> is <c>Coordination</c>.</summary>
internal sealed class ClusteringProviderBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    private const string DefaultKey = "orleans-clustering";

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseCoordinationClustering(SelectClient(builder.Services, configurationSection));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseCoordinationClustering(SelectClient(builder.Services, configurationSection));

    /// <summary>Returns the service key of the client to use. For a connection string, registers a separate keyed client.</summary>
    private static string? SelectClient(IServiceCollection services, IConfigurationSection section)
    {
        string? key = section["ServiceKey"] is { Length: > 0 } configured ? configured : null;
        if (section["ConnectionString"] is not { Length: > 0 } connectionString)
            return key;

        key ??= DefaultKey;
        services.AddKeyedCoordination(key, options => options.ConnectionString = connectionString);
        return key;
    }
}
