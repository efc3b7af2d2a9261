using Coordination.Client;

namespace Coordination.Recipes;

internal static class ConfigurationClient
{
    public static ICoordinationClient Create(CoordinationConfigurationSource source) => CoordinationClient.Create(source.ConnectionString, options =>
    {
        options.ConnectTimeout = source.ConnectTimeout;
        options.AllowUnusualChroot = source.AllowUnusualChroot;
        options.Tls = source.Tls;
        options.Sasl = source.Sasl;
        foreach (CoordinationCredential credential in source.Credentials)
            options.Credentials.Add(credential);
    });

    /// <summary>
    /// Checks the connection settings without connecting. A retry cannot fix a malformed setting, so even an optional source throws.
    /// </summary>
    /// <exception cref="InvalidOperationException">A setting is malformed.</exception>
    public static void CheckSettings(CoordinationConfigurationSource source)
    {
        try
        {
            Create(source).Dispose();
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            throw new InvalidOperationException(OneLine($"Cannot load configuration from {source.Root}. {e.Message}"), e);
        }
    }
}
