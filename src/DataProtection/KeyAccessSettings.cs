using System.Net.Security;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.DataProtection;

/// <summary>What the application's own settings say about who reads its keys.</summary>
internal static class KeyAccessSettings
{
    /// <summary>Returns the client's default ACLs if it has credentials but leaves its keys to the ACLs on the servers. Otherwise returns null.</summary>
    /// <param name="keyManagement">The final options. The application can set an encryptor after it has chosen the repository.</param>
    public static AclSelector? FindUndecided(IServiceProvider services, object? serviceKey, ZnodePath path, KeyManagementOptions keyManagement)
    {
        string name = CoordinationBuilder.NameOf(serviceKey);
        CoordinationOptions options = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(name);
        CoordinationHooks hooks = services.GetRequiredService<IOptionsMonitor<CoordinationHooks>>().Get(name);
        if (BuildTool.Current is not null || new EmbeddedServerRules(services, serviceKey).RemovesSecurity(options))
            return null;

        // CreatorAndReaders, and a callback for other paths, leave the keys readable without saying anything about them.
        bool isDecided = keyManagement.XmlEncryptor is not (null or NullXmlEncryptor)
            || options.DefaultAccess == DefaultAccess.Creator
            || hooks.ChooseAccess?.Invoke(path / $"key-{Guid.Empty:D}") is not null
            || new ConnectionSettings(services, serviceKey).IsChrootFromSettingsDirectory;
        return isDecided || !HasCredentials(options, hooks) ? null : new(options.DefaultAccess, hooks.ChooseAccess);
    }

    private static bool HasCredentials(CoordinationOptions options, CoordinationHooks hooks) =>
        options.Credentials.Count > 0 || options.Sasl.Mechanism != SaslMechanism.None || !string.IsNullOrEmpty(options.Tls.CertificateFile)
        || (hooks.ConfigureTls is { } configure && SuppliesCertificate(configure));

    private static bool SuppliesCertificate(Action<SslClientAuthenticationOptions> configure)
    {
        var tls = new SslClientAuthenticationOptions { ClientCertificates = [] };
        try
        {
            configure(tls);
        }
        catch (Exception)
        {
            // The callback can rely on values that only a real connection has. The client reports its real failures.
        }

        return tls is { ClientCertificates.Count: > 0 } or { ClientCertificateContext: not null } or { LocalCertificateSelectionCallback: not null };
    }
}
