using Coordination.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Recipes;

/// <summary>Registers the writer of a configuration source, with the service key of its client.</summary>
internal static class ConfigurationWriterServices
{
    public static void Add(ICoordinationBuilder builder, CoordinationConfigurationSource source)
    {
        object? key = builder.ServiceKey;
        builder.Services.AddKeyedSingleton(key, (services, _) => new ConfigurationWriter(services.Recipes(key).Client, source));
        builder.Services.AddKeyedSingleton<IConfigurationWriter>(key, (services, _) => services.OfClient<ConfigurationWriter>(key));
    }
}
