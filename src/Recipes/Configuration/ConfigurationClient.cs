using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>The client of a configuration source.</summary>
internal static class ConfigurationClient
{
    /// <summary>Makes it.</summary>
    /// <param name="source">Whose.</param>
    /// <returns>A client that connects by itself.</returns>
    public static ICoordinationClient Create(CoordinationConfigurationSource source) => CoordinationClient.Create(source.ConnectionString, options =>
    {
        options.ConnectTimeout = source.ConnectTimeout;
        options.AllowUnusualChroot = source.AllowUnusualChroot;
        options.Tls = source.Tls;
        options.Sasl = source.Sasl;
        foreach (CoordinationCredential credential in source.Credentials)
            options.Credentials.Add(credential);
    });

    /// <summary>Checks the settings without connecting. No later attempt can succeed with malformed ones, so nothing excuses them.</summary>
    /// <param name="source">The source.</param>
    /// <exception cref="InvalidOperationException">A setting is malformed.</exception>
    public static void CheckSettings(CoordinationConfigurationSource source)
    {
        try
        {
            Create(source).Dispose();
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            throw new InvalidOperationException($"Cannot load configuration from {source.Root}. {e.Message}", e);
        }
    }
}
