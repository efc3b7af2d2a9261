using Coordination.Recipes;

namespace Microsoft.Extensions.Configuration;

/// <summary>Provides extension methods that load configuration from znodes.</summary>
public static class CoordinationConfigurationExtensions
{
    /// <summary>Adds a configuration source that reads a znode subtree and reloads when it changes.</summary>
    /// <remarks>
    /// In a host, prefer <c>builder.AddCoordination().AddConfiguration(path)</c>, which shares the session and reports its rollout status.
    /// </remarks>
    /// <param name="builder">The builder to add to.</param>
    /// <param name="connectionString">The server list, optionally followed by a chroot.</param>
    /// <param name="root">The path of the subtree to read.</param>
    /// <param name="configure">An optional delegate that sets additional options.</param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    public static IConfigurationBuilder AddCoordination(
        this IConfigurationBuilder builder, string connectionString, string root, Action<CoordinationConfigurationSource>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var source = new CoordinationConfigurationSource { ConnectionString = connectionString, Root = root };
        configure?.Invoke(source);
        ProviderRecorder.AddTo(builder, earlier => earlier is not CoordinationConfigurationSource && !SourceCopies.HasSureCopy(earlier, builder));
        return builder.Add(source);
    }
}
