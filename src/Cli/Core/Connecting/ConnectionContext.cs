using System.Text.Json.Serialization;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli;

/// <summary>The settings of a connection, from a context file, the environment or the command line. Null means not set.</summary>
internal sealed record ConnectionContext
{
    public string? Server { get; init; }

    /// <summary>The AdminServer URLs, separated by commas, such as <c>https://zk1:8080,https://zk2:8080</c>.</summary>
    public string? Admin { get; init; }

    /// <summary>Whether to use TLS. The default is true if a certificate file is set.</summary>
    public bool? Tls { get; init; }

    /// <summary>The PEM file of the authorities to trust. In a context file, paths are relative to that file.</summary>
    public string? TlsCa { get; init; }

    public string? TlsCert { get; init; }

    public string? TlsKey { get; init; }

    public string? TlsKeyPassword { get; init; }

    public string? TlsKeyPasswordFile { get; init; }

    public string? TlsServerName { get; init; }

    /// <summary>The authentication method: <c>digest</c> (the default), <c>sasl</c> or <c>kerberos</c>.</summary>
    public string? Auth { get; init; }

    public string? User { get; init; }

    public string? Password { get; init; }

    public string? PasswordFile { get; init; }

    /// <summary>The servers' Kerberos principal without the realm: <c>service</c> or <c>service/host</c>.</summary>
    public string? KerberosService { get; init; }

    /// <summary>How long to wait for a connection, such as <c>5s</c>.</summary>
    public string? ConnectTimeout { get; init; }

    /// <summary>The servers' <c>jute.maxbuffer</c>, if it was raised.</summary>
    public int? MaxRequestSize { get; init; }

    /// <summary>The largest request that the client sends, in bytes.</summary>
    [JsonIgnore]
    public int RequestLimit => MaxRequestSize ?? DefaultRequestLimit;

    /// <summary>The connection string without its chroot.</summary>
    [JsonIgnore]
    public string Hosts => string.IsNullOrWhiteSpace(Server) ? Connection.DefaultServer : Server.Split('/')[0];

    [JsonIgnore]
    public bool HasChroot => ToServerPath(ZnodePath.Root) != "/";

    private static int DefaultRequestLimit { get; } = new CoordinationOptions().MaxRequestSize;

    /// <summary>Returns the path as the servers see it, with the chroot of the connection string.</summary>
    public string ToServerPath(ZnodePath path) =>
        Server?.IndexOf('/') is >= 0 and int slash ? Server[slash..].TrimEnd().TrimEnd('/') + path.Value : path.Value;

    /// <summary>Works like <see cref="ToServerPath"/>, but returns a valid path for the chroot itself.</summary>
    public ZnodePath OnServer(ZnodePath path) => new(path.IsRoot && HasChroot ? ToServerPath(path).TrimEnd('/') : ToServerPath(path));

    /// <summary>Whether the path, after the chroot is applied, is the reserved <c>/zookeeper</c> znode or one of its descendants.</summary>
    public bool IsSystemPath(ZnodePath path) => (ToServerPath(path) + "/").StartsWith("/zookeeper/", StringComparison.Ordinal);

    /// <summary>Fills unset properties from <paramref name="other"/>, except for a password that belongs to a different user.</summary>
    public ConnectionContext Over(ConnectionContext other)
    {
        ConnectionContext password = (Password ?? PasswordFile) is not null || (User ?? other.User) != (other.User ?? User) ? this : other;
        ConnectionContext keyPassword = (TlsKeyPassword ?? TlsKeyPasswordFile) is not null ? this : other;
        return new()
        {
            Server = Server ?? other.Server,
            Admin = Admin ?? other.Admin,
            Tls = Tls ?? other.Tls,
            TlsCa = TlsCa ?? other.TlsCa,
            TlsCert = TlsCert ?? other.TlsCert,
            TlsKey = TlsCert is null ? TlsKey ?? other.TlsKey : TlsKey,
            TlsKeyPassword = keyPassword.TlsKeyPassword,
            TlsKeyPasswordFile = keyPassword.TlsKeyPasswordFile,
            TlsServerName = TlsServerName ?? other.TlsServerName,
            Auth = Auth ?? other.Auth,
            User = User ?? other.User,
            Password = password.Password,
            PasswordFile = password.PasswordFile,
            KerberosService = KerberosService ?? other.KerberosService,
            ConnectTimeout = ConnectTimeout ?? other.ConnectTimeout,
            MaxRequestSize = MaxRequestSize ?? other.MaxRequestSize,
        };
    }

    /// <summary>Returns a copy with <paramref name="resolve"/> applied to every file path. Throws if a setting is a file's content.</summary>
    public ConnectionContext WithFiles(Func<string, string> resolve)
    {
        if (Array.Exists([Server, Admin, User, TlsServerName, KerberosService, ConnectTimeout], PastedContent.IsContent))
            throw Pasted("A connection option");

        return this with
        {
            TlsCa = Resolve(TlsCa, "--tls-ca"),
            TlsCert = Resolve(TlsCert, "--tls-cert"),
            TlsKey = Resolve(TlsKey, "--tls-key"),
            TlsKeyPasswordFile = Resolve(TlsKeyPasswordFile, "--tls-key-password-file"),
            PasswordFile = Resolve(PasswordFile, "--password-file"),
        };

        string? Resolve(string? file, string option)
        {
            if (PastedContent.IsContentInsteadOfPath(file))
                throw Pasted(option);
            return string.IsNullOrWhiteSpace(file) ? null : file == "-" ? file : resolve(file);
        }

        static CliException Pasted(string option) => CliException.Usage($"{option}, or its variable or context entry, {PastedContent.Refusal}.");
    }

    /// <summary>Returns only the connection string, so that passwords never appear in messages.</summary>
    public override string ToString() => Server ?? "";
}
