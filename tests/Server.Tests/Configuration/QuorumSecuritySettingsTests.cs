using System.Security.Authentication;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Server.Tests.Configuration;

public sealed class QuorumSecuritySettingsTests : IDisposable
{
    private const string Stores = "ssl.quorum.keyStore.location=k.p12\nssl.quorum.keyStore.password=canary\nssl.quorum.trustStore.location=t.pem\n";
    private const string Sasl = "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n";
    private const string Digest = "org.apache.zookeeper.server.auth.DigestLoginModule required";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Apache_quorum_TLS_and_SASL_settings_are_applied_without_a_warning()
    {
        ServerConfiguration read = Read(
            $"sslQuorum=true\n{Stores}ssl.quorum.protocol=TLSv1.2\nssl.quorum.clientHostnameVerification=false\nsslQuorumReloadCertFiles=true\n"
            + $"{Sasl}quorum.auth.learner.saslLoginContext=Out\nquorum.auth.server.saslLoginContext=In\n",
            $"In {{ {Digest} user_peer=\"canary\"; }}; Out {{ {Digest} username=\"peer\" password=\"canary\"; }};");
        Assert.Empty(read.Warnings);
        QuorumTlsOptions tls = read.Options.QuorumTls;
        Assert.Equal(
            (true, "k.p12", SslProtocols.Tls12, true, false, true),
            (tls.Enabled, tls.KeyStore.Location, tls.Protocols, tls.VerifyHostNames, tls.VerifyIncomingHostNames, tls.ReloadCertificates));
        Assert.Equal(("peer", "canary"), read.Options.QuorumSasl.OwnCredential(read.Options.Security.ReadJaas()));
        Assert.Null(read.Options.Tls.KeyStore.Location);
        Assert.DoesNotContain(ServerSettings.Supported, setting => setting.Show(read.Options).Contains("canary", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(Stores + "ssl.quorum.keyStore.type=BCFKS", "no effect: ssl.quorum.keyStore.location, ssl.quorum.keyStore.password, ssl.quorum.keyStore.type")]
    [InlineData("portUnification=true", "portUnification has no effect")]
    [InlineData(Stores + "portUnification=true", "still connect without TLS")]
    [InlineData(Stores + "sslQuorum=true\nssl.quorum.clientAuth=none", "any host can join")]
    public void Ineffective_security_settings_cause_a_warning(string lines, string warning)
    {
        string output = Assert.Single(Read(lines).Warnings);
        Assert.Contains(warning, output, StringComparison.Ordinal);
        Assert.DoesNotContain("canary", output, StringComparison.Ordinal);
    }

    [Fact]
    public void Obsolete_TLS_versions_in_the_protocol_list_are_dropped()
    {
        CoordinationServerOptions options = Read($"sslQuorum=true\n{Stores}ssl.quorum.enabledProtocols=TLSv1,TLSv1.1,TLSv1.2").Options;
        Assert.Equal(SslProtocols.Tls12, options.QuorumTls.Protocols);
        Assert.Contains("before TLSv1.2", Assert.Single(options.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("sslQuorum=true", "", "ssl.quorum.keyStore.location", "ssl.quorum.trustStore.location")]
    [InlineData(Stores + "sslQuorum=true\nssl.quorum.keyStore.type=BCFKS\nssl.quorum.enabledProtocols=TLSv1.1", "", "BCFKS", "TLSv1.1")]
    [InlineData("coordination.bindCertificateToServerId=true", "", "requires sslQuorum=true")]
    [InlineData(Stores + "sslQuorum=true\ncoordination.bindCertificateToServerId=true\nssl.quorum.clientAuth=want", "", "clientAuth=need")]
    [InlineData("quorum.auth.serverRequireSasl=true", "", "require quorum.auth.enableSasl", "requires quorum.auth.learnerRequireSasl")]
    [InlineData(Sasl, "", "section QuorumServer", "section QuorumLearner")]
    [InlineData(Sasl, "QuorumLearner { com.sun.security.auth.module.Krb5LoginModule required keyTab=\"canary\"; };", "Kerberos between members")]
    public void Incomplete_security_settings_prevent_the_start_and_report_every_cause(string lines, string jaas, params string[] causes)
    {
        string message = Assert.Throws<ServerConfigurationException>(() => Read(lines, jaas)).Message;
        Assert.All(causes, cause => Assert.Contains(cause, message, StringComparison.Ordinal));
        Assert.DoesNotContain("canary", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Standalone_server_starts_without_quorum_credentials_even_if_quorum_TLS_and_SASL_are_enabled() =>
        Assert.True(Read($"sslQuorum=true\n{Sasl}", members: "").Options.QuorumTls.Enabled);

    private ServerConfiguration Read(string lines, string jaas = "", string members = "server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\nserver.3=127.0.0.1:5:6")
    {
        string file = _directory.Combine("zoo.cfg");
        File.WriteAllText(_directory.Combine("myid"), "1");
        File.WriteAllText(_directory.Combine("jaas.conf"), jaas);
        File.WriteAllText(file, $"dataDir={_directory.Path.Replace('\\', '/')}\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n{members}\n{lines}\n");
        return ServerConfiguration.Read(file, [$"-Djava.security.auth.login.config={_directory.Combine("jaas.conf")}"], new Dictionary<string, string>());
    }
}
