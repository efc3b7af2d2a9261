using System.Collections;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Tls;

/// <summary>If revocation checks are configured, the server performs them or refuses to start. It never ignores the setting.</summary>
public sealed class RevocationTests
{
    [Theory]
    [InlineData("ssl.crl", true)]
    [InlineData("ssl.ocsp", true)]
    [InlineData("ssl.crl", false)]
    public async Task Certificate_with_unknown_revocation_status_is_accepted_only_if_checks_are_off(string key, bool asks)
    {
        ServerConfiguration configuration = ServerConfigurationOf([$"-Dzookeeper.{key}={(asks ? "true" : "false")}"]);
        Assert.Equal(asks, configuration.Options.Tls.ChecksRevocation);
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, _) =>
        {
            options.Tls.CheckRevocation = configuration.Options.Tls.CheckRevocation;
            options.Tls.UsesOcsp = configuration.Options.Tls.UsesOcsp;
        });
        Assert.Equal(!asks, await fixture.IsServedAsync(fixture.Authority.Issue("CN=bob")));
    }

    [Theory]
    [InlineData("com.sun.net.ssl.checkRevocation")]
    [InlineData("com.sun.security.enableCRLDP")]
    [InlineData("ocsp.enable")]
    [InlineData("jdk.tls.server.protocols")]
    [InlineData("jdk.tls.server.cipherSuites")]
    public void Unsupported_Java_TLS_property_prevents_the_start(string key)
    {
        ServerConfigurationException refused = Assert.Throws<ServerConfigurationException>(() => ServerConfigurationOf([$"-D{key}=true"]));
        Assert.Contains(key, refused.Message, StringComparison.Ordinal);
        ServerConfigurationOf([$"-D{key}=false"]);
    }

    [Fact]
    public void Java_TLS_property_that_matches_the_actual_behavior_is_accepted() =>
        ServerConfigurationOf(["-Djdk.tls.rejectClientInitiatedRenegotiation=true"]);

    private static ServerConfiguration ServerConfigurationOf(string[] definitions)
    {
        using TempDirectory directory = new();
        string file = directory.Combine("zoo.cfg");
        File.WriteAllText(file, "dataDir=/d\nsecureClientPort=0\nssl.keyStore.location=/k.pem\nssl.clientAuth=none\n");
        return ServerConfiguration.Read(file, definitions, new Hashtable());
    }
}
