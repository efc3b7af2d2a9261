using Coordination.Client;

namespace Coordination.Cli;

/// <summary>Converts connection settings to the SDK's options. Error messages use the tool's option names instead of the SDK's.</summary>
internal static class ClientSettings
{
    /// <summary>Throws if a setting is invalid. It needs no secret and reads no file.</summary>
    public static void Validate(ConnectionContext settings)
    {
        if (settings.User?.Contains(':') == true)
            throw CliException.Usage("The user name must not contain ':'. Give the password with COORDINATION_PASSWORD or --password-file.");
        if (Mechanism(settings) == SaslMechanism.DigestMd5 && settings.User is null)
            throw CliException.Usage("SASL authentication needs a user. Pass --user or set COORDINATION_USER.");
        if (settings is { TlsKey: not null, TlsCert: null })
            throw CliException.Usage("The private key has no certificate. Pass --tls-cert with --tls-key.");
        _ = ConnectTimeout(settings);
    }

    public static bool UsesTls(ConnectionContext settings) =>
        settings.Tls ?? (settings.TlsCa ?? settings.TlsCert ?? settings.TlsServerName) is not null;

    public static CoordinationOptions ToOptions(ConnectionContext settings)
    {
        var options = new CoordinationOptions
        {
            ConnectionString = string.IsNullOrWhiteSpace(settings.Server) ? Connection.DefaultServer : settings.Server,
            ConnectTimeout = ConnectTimeout(settings),
            DisableMetrics = true,
            DisableTracing = true,

            // The tool must be able to list, and so to delete, the children of any znode.
            MaxReplySize = 1 << 30,
        };
        options.MaxRequestSize = settings.MaxRequestSize ?? options.MaxRequestSize;
        if (UsesTls(settings))
        {
            options.Tls = new()
            {
                Enabled = true,
                AuthoritiesFile = settings.TlsCa,
                CertificateFile = settings.TlsCert,
                KeyFile = settings.TlsKey,
                KeyPassword = settings.TlsKeyPassword,
                ServerName = settings.TlsServerName,
            };
        }

        options.Sasl.Mechanism = Mechanism(settings);
        if (options.Sasl.Mechanism == SaslMechanism.Kerberos && settings.KerberosService?.Split('/', 2) is { } principal)
            (options.Sasl.ServiceName, options.Sasl.ServerName) = (principal[0], principal.ElementAtOrDefault(1));
        if (settings.User is { } user && options.Sasl.Mechanism == SaslMechanism.None)
            options.Credentials.Add(CoordinationCredential.Digest(user, settings.Password ?? ""));
        else if (settings.User is not null)
            (options.Sasl.UserName, options.Sasl.Password) = (settings.User, settings.Password);
        return options;
    }

    /// <summary>Creates a client without connecting it. An unreadable certificate fails here instead of after the connect timeout.</summary>
    public static CoordinationClient CreateClient(CoordinationOptions options)
    {
        if (options.Tls.Enabled)
            _ = AdminHttp.ReadTls(options.Tls);
        try
        {
            return new(options);
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            throw CliException.Usage(
                $"The connection settings are invalid. {e.Message.Replace(" (Parameter 'options')", "", StringComparison.Ordinal)}", e);
        }
    }

    private static SaslMechanism Mechanism(ConnectionContext settings) => settings.Auth?.Trim().ToUpperInvariant() switch
    {
        null or "" or "DIGEST" => SaslMechanism.None,
        "SASL" or "DIGEST-MD5" => SaslMechanism.DigestMd5,
        "KERBEROS" or "GSSAPI" => SaslMechanism.Kerberos,
        _ => throw CliException.Usage("The authentication method (--auth) must be digest, sasl or kerberos."),
    };

    private static TimeSpan ConnectTimeout(ConnectionContext settings) =>
        Formats.ParseDuration(settings.ConnectTimeout ?? "5s") is { Ticks: > 0, TotalDays: <= 1 } timeout
            ? timeout
            : throw CliException.Usage($"The connect timeout must be a duration such as 500ms or 10s, but is '{settings.ConnectTimeout}'.");
}
