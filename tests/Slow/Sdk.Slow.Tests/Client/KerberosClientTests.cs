using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Coordination.Protocol;
using Coordination.Sdk.Slow.Tests;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>
/// Tests Kerberos against Apache ZooKeeper with <c>enforce.auth</c>, including KDC failures and invalid process credentials.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class ApacheKerberosClientTests(ApacheKerberosClientTests.Fixture fixture)
    : KerberosClientContract(fixture), IClassFixture<ApacheKerberosClientTests.Fixture>
{
    private static SaslOptions ProcessLogin => new() { Mechanism = SaslMechanism.Kerberos, ServerName = "localhost" };

    [Fact]
    public async Task Client_without_a_password_authenticates_with_the_default_client_keytab()
    {
        using IDisposable keytab = await UseKeytabAsync("carol");
        await using CoordinationClient client = NewClient(ProcessLogin);

        Assert.Contains(new ClientInfo("sasl", "carol" + Realm), await client.WhoAmIAsync(Cancellation));
    }

    [Fact]
    public async Task Client_closes_if_its_keytab_is_outdated()
    {
        using IDisposable keytab = await UseKeytabAsync("dave");
        await Kdc.ChangeKeyAsync("dave", Cancellation);
        await using CoordinationClient client = NewClient(ProcessLogin);

        var error = await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.ConnectAsync(Cancellation));

        Assert.Contains("cannot get a Kerberos ticket", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_reports_a_missing_ticket_cache_and_retries_the_login()
    {
        await using CoordinationClient client = NewClient(ProcessLogin);

        await ExpectProblemAsync(client, "No Kerberos credentials available");
    }

    [Fact]
    public async Task Client_reports_an_unknown_server_principal_and_retries_the_login()
    {
        SaslOptions sasl = Login("bob", BobPassword);
        sasl.ServiceName = "other";
        await using CoordinationClient client = NewClient(sasl);

        await ExpectProblemAsync(client, "other/localhost@TEST.LOCAL not found in Kerberos database");
    }

    [Fact]
    public async Task Client_connects_once_the_KDC_is_back()
    {
        await using CoordinationClient client = NewClient(Login("bob", BobPassword));
        await Kdc.StopKdcAsync();
        try
        {
            await ExpectProblemAsync(client, "Cannot contact any KDC");
        }
        finally
        {
            await Kdc.StartKdcAsync(Cancellation);
        }

        Assert.Contains(new ClientInfo("sasl", "bob" + Realm), await client.WhoAmIAsync(Cancellation));
    }

    [Fact]
    public async Task Unresponsive_KDC_does_not_block_the_IO_thread()
    {
        await using var server = new ScriptedServer();
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using var files = new TempDirectory("krb5-");
        await File.WriteAllTextAsync(
            files.Combine("krb5.conf"),
            $"[realms]\n{KerberosRealm.Name} = {{\nkdc = {silent.LocalEndpoint}\n}}\n"
            + string.Join('\n', (await File.ReadAllLinesAsync(Kdc.ConfigurationFile, Cancellation)).TakeWhile(line => line != "[realms]")),
            Cancellation);
        using var environment = new NativeEnvironment([new("KRB5_CONFIG", files.Combine("krb5.conf"))]);
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = NewClient(Login("bob", BobPassword), server: server.ConnectionString, clock: clock);
        await client.OperationsAsync(Cancellation);
        using Socket request = await silent.AcceptSocketAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);

        clock.Advance(2 * Hang.Limit);

        await ExpectProblemAsync(client, "timed out waiting for a Kerberos ticket");
    }

    [Fact]
    public async Task The_authentication_error_names_a_wrong_SASL_mechanism_as_a_possible_cause()
    {
        await using CoordinationClient client = NewClient(new() { Mechanism = SaslMechanism.DigestMd5, UserName = "bob", Password = BobPassword });

        var error = await Assert.ThrowsAsync<AuthenticationFailedException>(async () => await client.ConnectAsync(Cancellation));

        Assert.Contains("that the server uses DIGEST-MD5", error.Message, StringComparison.Ordinal);
    }

    private static async Task ExpectProblemAsync(CoordinationClient client, string cause)
    {
        await client.OperationsAsync(Cancellation);
        await Eventually.HoldsAsync(
            () => client.ConnectionProblem!.Contains(cause, StringComparison.Ordinal), () => client.ConnectionProblem!);
        Assert.Equal(SessionState.Connecting, client.State);
    }

    private async Task<IDisposable> UseKeytabAsync(string user) => new NativeEnvironment(
        [new("KRB5_CLIENT_KTNAME", await Kdc.AddAsync(user, cancellationToken: Cancellation)), new("KRB5CCNAME", "MEMORY:" + user)]);

    public sealed class Fixture : KerberosFixture
    {
        public override Peer[] Required => [Peer.Kerberos, Peer.Apache];

        protected override async Task<ServerProcess> StartAsync(ServerProcessOptions options) => await ApacheServer.StartAsync(options);
    }
}

[Collection(nameof(Exclusive))]
public sealed class CoordinationKerberosClientTests(CoordinationKerberosClientTests.Fixture fixture)
    : KerberosClientContract(fixture), IClassFixture<CoordinationKerberosClientTests.Fixture>
{
    public sealed class Fixture : KerberosFixture
    {
        protected override async Task<ServerProcess> StartAsync(ServerProcessOptions options) => await CoordinationProcess.StartAsync(options);
    }
}

/// <summary>The SASL contract tests with Kerberos. They run alone, because the Kerberos library reads environment variables.</summary>
public abstract class KerberosClientContract(KerberosFixture fixture) : SaslContract
{
    protected override string Server => fixture.Available().Server.ConnectionString;

    protected override string Realm => "@" + KerberosRealm.Name;

    protected KerberosRealm Kdc => fixture.Available().Realm;

    protected override SaslOptions Login(string user, string password)
    {
        fixture.Available();
        return new() { Mechanism = SaslMechanism.Kerberos, UserName = user + Realm, Password = password, ServerName = "localhost" };
    }
}

/// <summary>A private Kerberos realm, and a server that admits only principals of that realm.</summary>
public abstract class KerberosFixture : IAsyncLifetime
{
    private readonly TempDirectory _files = new("kerberos-");
    private KerberosRealm? _realm;
    private ServerProcess? _server;
    private NativeEnvironment? _environment;

    public virtual Peer[] Required => [Peer.Kerberos];

    /// <summary>Returns the realm and the server, or skips the test if a program is not installed.</summary>
    public (KerberosRealm Realm, ServerProcess Server) Available()
    {
        Array.ForEach(Required, static peer => Peers.Require(peer));
        return (_realm!, _server!);
    }

    public async ValueTask InitializeAsync()
    {
        if (!Array.TrueForAll(Required, Peers.Has))
            return;

        _realm = await KerberosRealm.StartAsync();
        _environment = new([.. _realm.Environment, new("KRB5_CLIENT_KTNAME", _files.Combine("missing.keytab"))]);
        await _realm.AddAsync("alice", SaslContract.AlicePassword);
        await _realm.AddAsync("bob", SaslContract.BobPassword);
        string jaas = _files.Combine("jaas.conf");
        await File.WriteAllTextAsync(jaas, KerberosRealm.JaasSection("Server", "zookeeper/localhost", await _realm.AddAsync("zookeeper/localhost")));
        _server = await StartAsync(new()
        {
            Configuration = new Dictionary<string, string>
            {
                ["authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                ["enforce.auth.enabled"] = "true",
                ["enforce.auth.schemes"] = "sasl",
                ["maxSessionTimeout"] = "60000",
            },
            SystemProperties = new Dictionary<string, string>
            {
                ["java.security.auth.login.config"] = jaas,
                ["java.security.krb5.conf"] = _realm.ConfigurationFile,
            },
            Environment = _realm.Environment,
        });
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
        _environment?.Dispose();
        if (_realm is not null)
            await _realm.DisposeAsync();
        _files.Dispose();
    }

    protected abstract Task<ServerProcess> StartAsync(ServerProcessOptions options);
}

/// <summary>Sets environment variables for native libraries until disposed. The .NET API changes only a managed copy.</summary>
internal sealed class NativeEnvironment : IDisposable
{
    private readonly List<(string Name, string? Value)> _previous = [];

    public NativeEnvironment(KeyValuePair<string, string?>[] variables)
    {
        foreach ((string name, string? value) in variables)
        {
            _previous.Add((name, Marshal.PtrToStringUTF8(GetEnv(Terminated(name)))));
            Set(name, value);
        }
    }

    public void Dispose() => _previous.ForEach(static variable => Set(variable.Name, variable.Value));

    private static void Set(string name, string? value) =>
        Assert.Equal(0, value is null ? UnsetEnv(Terminated(name)) : SetEnv(Terminated(name), Terminated(value), 1));

    private static byte[] Terminated(string text) => System.Text.Encoding.UTF8.GetBytes(text + '\0');

    [DllImport("libc", EntryPoint = "getenv")]
    private static extern nint GetEnv(byte[] name);

    [DllImport("libc", EntryPoint = "setenv")]
    private static extern int SetEnv(byte[] name, byte[] value, int overwrite);

    [DllImport("libc", EntryPoint = "unsetenv")]
    private static extern int UnsetEnv(byte[] name);
}
