using System.ComponentModel;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Client;

/// <summary>Describes how a registered client connects, for a recipe that also uses the client before the host is built.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ConnectionSettings
{
    private readonly object?[] _values;

    /// <summary>Reads the settings of a client, without creating it.</summary>
    /// <param name="services">The container.</param>
    /// <param name="serviceKey">The client's service key, or <see langword="null"/> for the default client.</param>
    public ConnectionSettings(IServiceProvider services, object? serviceKey)
    {
        string name = CoordinationBuilder.NameOf(serviceKey);
        CoordinationOptions options = services.GetRequiredService<IOptionsMonitor<CoordinationOptions>>().Get(name);
        (TlsOptions tls, SaslOptions sasl) = (options.Tls, options.Sasl);
        IsChrootFromSettingsDirectory = options.Folder is { Section: not null } folder && ChrootOf(folder.Address) == ChrootOf(options.ConnectionString);
        HasHostedServer = services.GetService<IServiceProviderIsService>()?.IsService(typeof(IHostedServer)) == true;
        FallbackDirectory = options.FallbackDirectory ?? services.GetService<IConfiguration>()?["Coordination:FallbackDirectory"]?.Trim();
        _values =
        [
            options.ConnectionString, options.AllowReadOnly, HasHostedServer, FallbackDirectory,
            tls.Enabled, tls.CertificateFile, tls.KeyFile, tls.KeyPassword, tls.AuthoritiesFile, tls.ServerName,
            sasl.Mechanism, sasl.UserName, sasl.Password, sasl.ServiceName, sasl.ServerName,
            services.GetRequiredService<IOptionsMonitor<CoordinationHooks>>().Get(name).ConfigureTls,
            .. options.Credentials.Select(static credential => (credential.Scheme, credential.Data)),
        ];
    }

    /// <summary>Gets a value indicating whether the chroot is the one that <c>coordination app add</c> wrote to the settings directory.</summary>
    public bool IsChrootFromSettingsDirectory { get; }

    /// <summary>Gets a value indicating whether the application runs a server itself, so that no znode can be created before it starts.</summary>
    public bool HasHostedServer { get; }

    /// <summary>Gets the client's <see cref="CoordinationOptions.FallbackDirectory"/>, or else that of the <c>Coordination</c> section.</summary>
    public string? FallbackDirectory { get; }

    /// <summary>Returns whether other settings have the same servers, chroot, security, identity and fallback directory.</summary>
    /// <param name="other">The settings to compare with.</param>
    /// <returns><see langword="false"/> if they differ, or if <paramref name="other"/> is <see langword="null"/>.</returns>
    public bool Matches(ConnectionSettings? other) => other is not null && _values.SequenceEqual(other._values);

    private static string ChrootOf(string address) => address.Split('/', 2) is [_, var chroot] ? chroot.TrimEnd('/') : "";
}
