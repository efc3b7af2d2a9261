using System.CommandLine;
using System.Globalization;

namespace Coordination.Cli;

/// <summary>The connection settings from the command line and the environment.</summary>
/// <param name="Flags">The settings on the command line.</param>
/// <param name="Context">The value of <c>--context</c>.</param>
/// <param name="App">The value of <c>--app</c>.</param>
internal sealed record ConnectionRequest(ConnectionContext Flags, string? Context, string? App = null);

/// <summary>The global connection options. Each has a matching environment variable, such as <c>COORDINATION_TLS_CA</c>.</summary>
internal sealed class ConnectionOptions
{
    private readonly Option<bool> _tls = new("--tls")
    {
        Description = "Use TLS. A certificate option implies it.",
        Recursive = true,
        Arity = ArgumentArity.Zero,
    };

    private readonly Option<string>[] _values =
    [
        Text("--server", "hosts", "The servers and an optional chroot, such as zk1:2181,zk2:2181/app. The default is 127.0.0.1:2181.", "-s"),
        Text("--context", "name|file", "The saved context or context file to connect with."),
        Text("--app", "name", "The application in whose root the command runs. See 'coordination app'."),
        Text("--admin", "urls", "The AdminServer URLs, separated by commas."),
        Text("--user", "name", "The user. The password comes from --password-file, COORDINATION_PASSWORD or a prompt."),
        Text("--password-file", "file", "A file that contains the user's password."),
        Text("--auth", "digest|sasl|kerberos", "How to authenticate. The default is digest."),
        Text("--kerberos-service", "service[/host]", "The servers' Kerberos principal. The default is zookeeper."),
        Text("--tls-ca", "file", "A PEM file with the certificate authorities to trust."),
        Text("--tls-cert", "file", "The client certificate, as PEM or PKCS#12."),
        Text("--tls-key", "file", "The PEM private key, if the certificate file does not contain it."),
        Text("--tls-key-password-file", "file", "A file that contains the password of the private key."),
        Text("--tls-server-name", "name", "The name to expect in the servers' certificates."),
        Text("--connect-timeout", "duration", "How long to wait for a connection. The default is 5s."),
        Text("--max-request-size", "bytes", "The servers' jute.maxbuffer, if you raised it."),
    ];

    public IEnumerable<Option> All => [.. _values[..8], _tls, .. _values[8..]];

    public static ConnectionContext FromEnvironment(Terminal terminal)
    {
        bool? tls = terminal.Variable("COORDINATION_TLS")?.Trim().ToUpperInvariant() switch
        {
            null => null,
            "1" or "TRUE" or "YES" or "ON" => true,
            "0" or "FALSE" or "NO" or "OFF" => false,
            _ => throw CliException.Usage("COORDINATION_TLS must be true or false."),
        };
        return Build(name => terminal.Variable("COORDINATION_" + name[2..].Replace('-', '_').ToUpperInvariant())?.Trim(), terminal) with
        {
            Tls = tls,
            Password = terminal.Variable("COORDINATION_PASSWORD")?.TrimEnd('\r', '\n'),
            TlsKeyPassword = terminal.Variable("COORDINATION_TLS_KEY_PASSWORD")?.TrimEnd('\r', '\n'),
        };
    }

    public ConnectionRequest Read(ParseResult parsed, Terminal terminal)
    {
        ConnectionContext flags = Build(Value, terminal) with { Tls = parsed.GetResult(_tls) is { Implicit: false } ? true : null };
        return new(flags, Value("--context"), Value("--app"));

        // Reject an empty value, so that an unset shell variable does not silently select the default server.
        string? Value(string name) => parsed.GetValue(_values.First(option => option.Name == name))?.Trim() switch
        {
            "" => throw CliException.Usage($"{name} is empty."),
            var value => value,
        };
    }

    private static ConnectionContext Build(Func<string, string?> value, Terminal terminal) => new ConnectionContext
    {
        Server = value("--server"),
        Admin = value("--admin"),
        User = value("--user"),
        PasswordFile = value("--password-file"),
        Auth = value("--auth"),
        KerberosService = value("--kerberos-service"),
        TlsCa = value("--tls-ca"),
        TlsCert = value("--tls-cert"),
        TlsKey = value("--tls-key"),
        TlsKeyPasswordFile = value("--tls-key-password-file"),
        TlsServerName = value("--tls-server-name"),
        ConnectTimeout = value("--connect-timeout"),
        MaxRequestSize = value("--max-request-size") is not { } size ? null
            : int.TryParse(size, CultureInfo.InvariantCulture, out int bytes) ? bytes
            : throw CliException.Usage($"The maximum request size must be a number of bytes, but is '{size}'."),
    }.WithFiles(terminal.ResolveFile);

    private static Option<string> Text(string name, string helpName, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = helpName, Recursive = true };
}
