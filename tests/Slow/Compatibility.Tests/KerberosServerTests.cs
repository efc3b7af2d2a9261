using System.Net;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>Java clients log in with tickets from a private KDC. Running the test against Apache confirms the expected results.</summary>
public sealed class KerberosServerTests
{
    private const string Canary = "canary-4711";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Kerberos_login_requires_a_valid_ticket_and_maps_the_principal_to_a_SASL_id(bool own)
    {
        Peers.Require(Peer.Apache);
        await using KerberosRealm realm = await KerberosRealm.StartAsync(Cancellation);
        using TempDirectory home = new();
        string keytab = await realm.AddAsync("zookeeper/localhost", cancellationToken: Cancellation);
        await realm.AddAsync("other/localhost", cancellationToken: Cancellation);
        string jaas = KerberosRealm.JaasSection("Server", "zookeeper/localhost", keytab)
            + $"Password {{ org.apache.zookeeper.server.auth.DigestLoginModule required username=\"alice\" password=\"{Canary}\"; }};\n";
        foreach ((string section, string principal) in ((string, string)[])[("Alice", "alice"), ("Broker", "kafka/b1"), ("Admin", "admin")])
            jaas += KerberosRealm.JaasSection(section, principal, await realm.AddAsync(principal, cancellationToken: Cancellation));
        await File.WriteAllTextAsync(home.Combine("jaas"), jaas, Cancellation);
        ServerProcessOptions options = OptionsFor(realm, home.Combine("jaas"));
        await using ServerProcess server = own
            ? await CoordinationProcess.StartAsync(options, Cancellation)
            : await ApacheServer.StartAsync(options, Cancellation);

        ProcessResult clients = await ProcessRunner.RunAsync(
            Peers.Java,
            [
                "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", .. options.SystemProperties.Select(static pair => $"-D{pair.Key}={pair.Value}"),
                .. JavaProgram.Arguments("KerberosClients", Peers.ZooKeeperClassPath), $"{server.Port}",
            ],
            new ProcessOptions { Timeout = Hang.Limit },
            Cancellation);

        const string expected = """
            Alice: alice can read
            Broker: service-kafka/b1 cannot read
            Admin: admin can read
            Password: rejected
            OtherService: rejected
            Mutual: alice
            Replayed: rejected
            Altered: rejected at the end

            """;
        Assert.True(clients.Output == expected, $"{clients.Everything}\n{server.Process.Output}");
        if (own)
            await RejectsWithoutLeakingAsync(server, keytab);
    }

    [Theory]
    [InlineData("zookeeper/elsewhere", "", "has no key for zookeeper/elsewhere@TEST.LOCAL")]
    [InlineData("zookeeper/localhost", ".missing", "Cannot read the Kerberos key table")]
    public async Task Server_does_not_start_with_an_unusable_keytab(string principal, string suffix, string expected)
    {
        await using KerberosRealm realm = await KerberosRealm.StartAsync(Cancellation);
        using TempDirectory home = new();
        string keytab = await realm.AddAsync("zookeeper/localhost", cancellationToken: Cancellation);
        await File.WriteAllTextAsync(home.Combine("jaas"), KerberosRealm.JaasSection("Server", principal, keytab + suffix), Cancellation);

        InvalidOperationException failure = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
        {
            await using CoordinationProcess server = await CoordinationProcess.StartAsync(OptionsFor(realm, home.Combine("jaas")), Cancellation);
        });

        Assert.Contains("exit code 2", failure.Message, StringComparison.Ordinal);
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    private static ServerProcessOptions OptionsFor(KerberosRealm realm, string jaas) => new()
    {
        Environment = realm.Environment,
        Configuration = new Dictionary<string, string>
        {
            ["authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            ["sessionRequireClientSASLAuth"] = "true",
            ["kerberos.removeRealmFromPrincipal"] = "true",
            ["security.auth_to_local"] = @"RULE:[2:$1@$0](kafka@\\QTEST.LOCAL\\E$)s/(.*)@.*/service-$1/ DEFAULT",
            ["superUser"] = "admin",
        },
        SystemProperties = new Dictionary<string, string>
        {
            ["java.security.auth.login.config"] = jaas,
            ["java.security.krb5.conf"] = realm.ConfigurationFile,
        },
    };

    private static async Task RejectsWithoutLeakingAsync(ServerProcess server, string keytab)
    {
        IPEndPoint endpoint = new(IPAddress.Loopback, server.Port);
        using (RawClient anonymous = await RawClient.ConnectAsync(endpoint, 60_000))
        {
            RawReply reply = await anonymous.CallAsync(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
            Assert.Equal(ErrorCode.SessionClosedRequireAuth, reply.Header.Error);
        }

        foreach (byte[] token in (byte[][])[System.Text.Encoding.ASCII.GetBytes(Canary), [0x60, 0x84, 0x7f, 0xff, 0xff, 0xff], new byte[100_000]])
        {
            using RawClient client = await RawClient.ConnectAsync(endpoint, 60_000);
            Assert.Equal(ErrorCode.SessionClosedRequireAuth, (await client.CallAsync(OpCode.Sasl, new SaslToken(token))).Header.Error);
        }

        string shown = await server.SendCommandAsync("conf", Cancellation) + await server.SendCommandAsync("envi", Cancellation)
            + await server.SendCommandAsync("mntr", Cancellation);
        RunningProcess process = server.Process;
        Assert.True(await process.StopAsync(Hang.Limit));
        shown += process.Output + process.Error;

        // A keytab entry ends with the key and a four-byte version.
        byte[] key = (await File.ReadAllBytesAsync(keytab, Cancellation))[^20..^4];
        Assert.All(
            [Canary, Convert.ToHexString(key), Convert.ToBase64String(key)],
            secret => Assert.DoesNotContain(secret, shown, StringComparison.OrdinalIgnoreCase));
    }
}
