using Coordination.Server.Configuration;
using Coordination.Server.Storage;
using Microsoft.Extensions.Configuration;

namespace Coordination.Server.Tests.Configuration;

/// <summary>A member that keeps clients out must not give its data to any host that reaches its quorum port.</summary>
public sealed class OpenMemberPortsTests : IDisposable
{
    private const string Remote = "192.0.2.1";
    private const string ChartHost = "zk-coordination-1.zk-coordination-headless.shop.svc.cluster.local";
    private const string Tls = "secureClientPort=2281 ";
    private const string Sasl = "clientPort=2181 authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider ";
    private const string Stores = "ssl.quorum.keyStore.location={home}/member.pem ssl.quorum.trustStore.location={home}/ca.pem ";
    private const string Refusal = "any host that reaches its ports for members can copy all data";

    private readonly ConfigurationFixture _files = new();

    public OpenMemberPortsTests()
    {
        const string Module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
        _files.Write("myid", "1");
        _files.Write("jaas.conf", $"Server {{ {Module} user_app=\"one\"; }}; QuorumServer {{ {Module} user_peer=\"two\"; }};");
    }

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData(Remote, Tls)]
    [InlineData(Remote, Tls + "ssl.clientAuth=none")]
    [InlineData(Remote, "server.1=" + Remote + ":2888:3888;;2281")]
    [InlineData(Remote, Tls + "clientPort=2181 clientPortAddress=127.0.0.1")]
    [InlineData(Remote, Tls + "clientPort=2181 clientPortAddress=localhost")]
    [InlineData(Remote, "client.portUnification=true enforce.auth.enabled=true enforce.auth.schemes=x509")]
    [InlineData(Remote, Sasl + "sessionRequireClientSASLAuth=true")]
    [InlineData(Remote, Sasl + "enforce.auth.enabled=true enforce.auth.schemes=sasl")]
    [InlineData(Remote, Tls + Stores)]
    [InlineData(Remote, Tls + "portUnification=true")]
    [InlineData(Remote, Tls + "coordination.membersInDataDir=true quorumListenOnAllIPs=true")]
    [InlineData(Remote, Tls + "server.1=" + Remote + ":2888:3888:observer")]
    [InlineData("0.0.0.0", Tls)]
    [InlineData("127.0.0.1", Tls + "quorumListenOnAllIPs=true")]
    [InlineData(ChartHost, Tls + "quorumListenOnAllIPs=true coordination.membersInDataDir=true")]
    public void Member_that_demands_TLS_or_authentication_refuses_plain_ports_for_members(string host, string keys)
    {
        string error = _files.ErrorOf(Text(host, keys));

        Assert.Contains(Refusal, error, StringComparison.Ordinal);
        Assert.Contains("sslQuorum=true", error, StringComparison.Ordinal);
        Assert.NotNull(_files.Read(Text(host, $"{keys} sslQuorum=false")).Options.Ensemble.Own);
    }

    [Theory]
    [InlineData(Remote, "clientPort=2181")]
    [InlineData(Remote, "clientPort=2181 clientPortAddress=127.0.0.1")]
    [InlineData(Remote, Sasl)]
    [InlineData(Remote, Tls + "clientPort=2181")]
    [InlineData(Remote, Tls + "client.portUnification=true")]
    [InlineData(Remote, Tls + "clientPort=2181 clientPortAddress=127.0.0.1 secureClientPortAddress=127.0.0.1")]
    [InlineData(Remote, Tls + Stores + "sslQuorum=true")]
    [InlineData(Remote, Tls + Stores + "portUnification=true")]
    [InlineData(Remote, Tls + "quorum.auth.enableSasl=true")]
    [InlineData(Remote, Tls + "zookeeper.sslQuorum=no")]
    [InlineData("127.0.0.1", Tls)]
    [InlineData("127.0.0.2", Tls)]
    [InlineData("[::1]", Tls)]
    [InlineData("localhost", Tls)]
    public void Member_starts_if_it_is_open_to_clients_or_its_ports_are_protected(string host, string keys) =>
        Assert.NotNull(_files.Read(Text(host, keys)).Options.Ensemble.Own);

    [Theory]
    [InlineData("ZOOKEEPER_SSLQUORUM=false")]
    [InlineData("JVMFLAGS=-Dzookeeper.sslQuorum=false")]
    public void The_environment_can_turn_off_TLS_between_members(string variable) =>
        Assert.NotNull(_files.Read(Text(Remote, Tls), variable).Options.Ensemble.Own);

    [Fact]
    public void Standalone_server_with_one_member_line_has_no_ports_for_members() =>
        Assert.Null(_files.Read(Text(Remote, Tls, others: "")).Options.Ensemble.Own);

    [Fact]
    public void Only_voter_of_an_ensemble_is_refused_too() =>
        Assert.Contains(Refusal, _files.ErrorOf(Text(Remote, Tls + "standaloneEnabled=false", others: "")), StringComparison.Ordinal);

    [Theory]
    [InlineData("MaxConnections=5", true)]
    [InlineData("QuorumTls:VerifyHostNames=true", true)]
    [InlineData("QuorumTls:Enabled=false", false)]
    public void Options_binding_turns_off_TLS_between_members_only_with_that_key(string key, bool isRefused)
    {
        CoordinationServerOptions options = new() { DataDirectory = _files.Expand("{home}"), Ensemble = { StandaloneEnabled = false } };
        (options.Security.EnforceAuthentication, options.Security.EnforcedSchemes) = (true, ["digest"]);
        options.Ensemble.Servers[1] = EnsembleMemberOptions.Parse($"{Remote}:2888:3888");
        new ConfigurationBuilder().AddCommandLine([key]).Build().Bind(options);
        EnsembleResolver.Apply(options, PhysicalDisk.Instance, static _ => { });

        Exception? error = Record.Exception(options.Validate);

        Assert.Equal(isRefused ? true : null, error?.Message.Contains(Refusal, StringComparison.Ordinal));
    }

    private static string Text(string host, string keys, string others = "server.2=192.0.2.2:2888:3888 server.3=192.0.2.3:2888:3888") =>
        ("dataDir={home} initLimit=10 syncLimit=5 ssl.keyStore.location={home}/own.pem ssl.trustStore.location={home}/ca.pem "
            + $"java.security.auth.login.config={{home}}/jaas.conf server.1={host}:2888:3888 {others} {keys}").Replace(' ', '\n');
}
