namespace Coordination.Testing;

/// <summary>A private Kerberos realm: MIT's KDC on a loopback port, with its database in a temporary directory.</summary>
public sealed class KerberosRealm : IAsyncDisposable
{
    /// <summary>The name of the realm.</summary>
    public const string Name = "TEST.LOCAL";

    private readonly TempDirectory _home = new("kdc-");
    private RunningProcess? _kdc;

    private KerberosRealm()
    {
    }

    /// <summary>The <c>krb5.conf</c> of the realm, for <c>KRB5_CONFIG</c> and <c>java.security.krb5.conf</c>.</summary>
    public string ConfigurationFile => _home.Combine("krb5.conf");

    /// <summary>The variables that keep a process's Kerberos library inside this realm and its directory.</summary>
    public IReadOnlyDictionary<string, string?> Environment => new Dictionary<string, string?>(StringComparer.Ordinal)
    {
        ["KRB5_CONFIG"] = ConfigurationFile,
        ["KRB5_KDC_PROFILE"] = ConfigurationFile,
        ["KRB5CCNAME"] = "MEMORY:test",
        ["KRB5RCACHEDIR"] = _home.Path,
    };

    /// <summary>Creates the realm and waits until its KDC listens. Skips the test if the KDC is not installed.</summary>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The realm, without user or service principals.</returns>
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

    /// <summary>Adds a principal and writes its keys to a new keytab.</summary>
    /// <param name="principal">The name without the realm, such as <c>alice</c> or <c>zookeeper/localhost</c>.</param>
    /// <param name="password">A password that works in addition to the keytab, or null for a random key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The path of the keytab.</returns>
    public async Task<string> AddAsync(string principal, string? password = null, CancellationToken cancellationToken = default)
    {
        string keyTable = _home.Combine($"{Path.GetRandomFileName()}.keytab");
        string[] key = password is null ? ["-randkey"] : ["-pw", password];
        await RunAsync(Peers.KerberosAdminTool, ["addprinc", .. key, principal], cancellationToken);
        await RunAsync(Peers.KerberosAdminTool, ["ktadd", "-k", keyTable, "-norandkey", principal], cancellationToken);
        return keyTable;
    }

    /// <summary>Gives a principal a new random key, so that its keytab no longer works.</summary>
    /// <param name="principal">The name without the realm.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the key has changed.</returns>
    public Task ChangeKeyAsync(string principal, CancellationToken cancellationToken = default) =>
        RunAsync(Peers.KerberosAdminTool, ["cpw", "-randkey", principal], cancellationToken);

    /// <summary>Formats a JAAS section that logs a principal in with its keytab.</summary>
    /// <param name="section">The section name, such as <c>Server</c> or <c>Client</c>.</param>
    /// <param name="principal">The name without the realm.</param>
    /// <param name="keyTable">The result of <see cref="AddAsync"/>.</param>
    /// <returns>The text of the section.</returns>
    public static string JaasSection(string section, string principal, string keyTable) => $$"""
        {{section}} {
            com.sun.security.auth.module.Krb5LoginModule required
            useKeyTab=true storeKey=true useTicketCache=false doNotPrompt=true
            keyTab="{{keyTable}}" principal="{{principal}}@{{Name}}";
        };

        """;

    /// <summary>Starts the KDC again after <see cref="StopKdcAsync"/>, on the same port.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the KDC listens.</returns>
    public Task StartKdcAsync(CancellationToken cancellationToken = default)
    {
        _kdc = RunningProcess.Start(Peers.KerberosKdc, ["-n", "-r", Name], new ProcessOptions { Environment = Environment });
        return _kdc.WaitForTextAsync("commencing operation", TimeSpan.FromMinutes(1), cancellationToken);
    }

    /// <summary>Stops the KDC and keeps its database.</summary>
    /// <returns>A task that completes when the process has exited.</returns>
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

    /// <summary>One file serves the clients and the KDC. All DNS lookups are off, so nothing leaves the machine.</summary>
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
