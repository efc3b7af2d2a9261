namespace Coordination.Testing;

/// <summary>A private Kerberos realm: MIT's KDC on a loopback port, with its database in a temporary directory.</summary>
public sealed class KerberosRealm : IAsyncDisposable
{
    public const string Name = "TEST.LOCAL";

    private readonly TempDirectory _home = new("kdc-");
    private RunningProcess? _kdc;

    private KerberosRealm()
    {
    }

    /// <summary>The <c>krb5.conf</c> of the realm, for <c>KRB5_CONFIG</c> and <c>java.security.krb5.conf</c>.</summary>
    public string ConfigurationFile => _home.Combine("krb5.conf");

    /// <summary>The environment variables that make a process's Kerberos library use only this realm and its directory.</summary>
    public IReadOnlyDictionary<string, string?> Environment => new Dictionary<string, string?>(StringComparer.Ordinal)
    {
        ["KRB5_CONFIG"] = ConfigurationFile,
        ["KRB5_KDC_PROFILE"] = ConfigurationFile,
        ["KRB5CCNAME"] = "MEMORY:test",
        ["KRB5RCACHEDIR"] = _home.Path,
    };

    /// <summary>Creates an empty realm and waits until its KDC listens. Skips the test if the KDC is not installed.</summary>
    public static async Task<KerberosRealm> StartAsync(CancellationToken cancellationToken = default)
    {
        Peers.Require(Peer.Kerberos);
        KerberosRealm realm = new();
        try
        {
            await File.WriteAllTextAsync(realm.ConfigurationFile, realm.Configuration(LoopbackPort.Free()), cancellationToken);
            await realm.RunAsync(Peers.KerberosDatabaseTool, ["create", "-s", "-r", Name, "-P", "master-password"], cancellationToken);
            await realm.StartKdcAsync(cancellationToken);
            return realm;
        }
        catch
        {
            await realm.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Adds a principal, such as <c>alice</c> or <c>zookeeper/localhost</c>, and returns the path of its new keytab. Without a password,
    /// the principal gets a random key.
    /// </summary>
    public async Task<string> AddAsync(string principal, string? password = null, CancellationToken cancellationToken = default)
    {
        string keytab = _home.Combine($"{Path.GetRandomFileName()}.keytab");
        string[] key = password is null ? ["-randkey"] : ["-pw", password];
        await RunAsync(Peers.KerberosAdminTool, ["addprinc", .. key, principal], cancellationToken);
        await RunAsync(Peers.KerberosAdminTool, ["ktadd", "-k", keytab, "-norandkey", principal], cancellationToken);
        return keytab;
    }

    /// <summary>Assigns a new random key to a principal, so that its keytab no longer works.</summary>
    public Task ChangeKeyAsync(string principal, CancellationToken cancellationToken = default) =>
        RunAsync(Peers.KerberosAdminTool, ["cpw", "-randkey", principal], cancellationToken);

    /// <summary>Formats a JAAS section, such as <c>Server</c> or <c>Client</c>, that logs a principal in with its keytab.</summary>
    public static string JaasSection(string section, string principal, string keytab) => $$"""
        {{section}} {
            com.sun.security.auth.module.Krb5LoginModule required
            useKeyTab=true storeKey=true useTicketCache=false doNotPrompt=true
            keyTab="{{keytab}}" principal="{{principal}}@{{Name}}";
        };

        """;

    /// <summary>Restarts the KDC on the same port after <see cref="StopKdcAsync"/>, and waits until it listens.</summary>
    public Task StartKdcAsync(CancellationToken cancellationToken = default)
    {
        _kdc = RunningProcess.Start(Peers.KerberosKdc, ["-n", "-r", Name], new ProcessOptions { Environment = Environment });
        return _kdc.WaitForTextAsync("commencing operation", TimeSpan.FromMinutes(1), cancellationToken);
    }

    /// <summary>Stops the KDC and keeps its database.</summary>
    public async Task StopKdcAsync()
    {
        if (Interlocked.Exchange(ref _kdc, null) is { } kdc)
            await kdc.DisposeAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopKdcAsync();
        _home.Dispose();
    }

    private Task<string> RunAsync(string tool, string[] arguments, CancellationToken cancellationToken) =>
        ProcessRunner.CheckAsync(tool, arguments, new ProcessOptions { Environment = Environment }, cancellationToken);

    /// <summary>Returns the Kerberos configuration for clients and the KDC. DNS is off, so no traffic leaves the machine.</summary>
    private string Configuration(int port) => $$"""
        [libdefaults]
            default_realm = {{Name}}
            dns_lookup_kdc = false
            dns_lookup_realm = false
            dns_canonicalize_hostname = false
            qualify_shortname = ""
            rdns = false
            udp_preference_limit = 1
        [realms]
            {{Name}} = {
                kdc = 127.0.0.1:{{port}}
                kdc_listen = 127.0.0.1:{{port}}
                kdc_tcp_listen = 127.0.0.1:{{port}}
                database_name = {{_home.Combine("principals")}}
                key_stash_file = {{_home.Combine("stash")}}
            }
        [logging]
            kdc = STDERR
            default = STDERR

        """;
}
