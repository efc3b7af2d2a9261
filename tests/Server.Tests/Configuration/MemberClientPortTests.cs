using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Configuration;

public sealed class MemberClientPortTests : IDisposable
{
    private const string Tls = "ssl.keyStore.location={home}/own.pem\nssl.clientAuth=none\nsslQuorum=false\n";

    private readonly ConfigurationFixture _files = new();

    public MemberClientPortTests() => _files.Write("myid", "1");

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData(";2181;2281", Tls, true, 2281, null)]
    [InlineData(";;2281", Tls, false, 2281, null)]
    [InlineData(";;2281", Tls + "coordination.membersInDataDir=true", false, 2281, null)]
    [InlineData(";;2281", Tls + "secureClientPort=2282", false, 2281, "secureClientPort is 2282")]
    [InlineData(";2181;2281", "", true, null, "has no certificate")]
    public void Member_line_decides_the_client_ports(string ports, string settings, bool isPlain, int? securePort, string? warning)
    {
        ServerConfiguration read = _files.Read(Text(ports, settings));

        Assert.Equal((isPlain, securePort), (read.Options.ListensOnClientPort, read.Options.Tls.Port));
        Assert.Equal(warning is null ? 0 : 1, read.Warnings.Count(text => text.Contains(warning ?? "TLS address", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("", "TLS requires a certificate")]
    [InlineData(Tls + "ssl.context.supplier.class=Own", "cannot be used")]
    public void Listed_TLS_port_is_validated_like_secureClientPort(string settings, string error) =>
        Assert.Contains(error, _files.ErrorOf(Text(";;2281", settings)), StringComparison.Ordinal);

    [Fact]
    public void Member_whose_TLS_port_is_no_longer_listed_does_not_fall_back_to_plain_text()
    {
        CoordinationServerOptions options = _files.Read(Text(";;2281", Tls + "reconfigEnabled=true")).Options;
        IConfigurationStore store = ConfigurationFiles.Open(options, PhysicalDisk.Instance)!;

        store.KeepCommitted(QuorumConfiguration.Parse(Members(";;2282")).WithVersion(5));
        store.KeepCommitted(QuorumConfiguration.Parse(Members("")).WithVersion(6));

        options = _files.Read(File.ReadAllText(options.Ensemble.ConfigurationFile!)).Options;
        Assert.Equal((false, 2282), (options.ListensOnClientPort, options.Tls.Port));
    }

    [Theory]
    [InlineData(";2181", ";2182", 1)]
    [InlineData(";127.0.0.1:2181", ";127.0.0.2:2181", 1)]
    [InlineData(";2181", ";127.0.0.1:2181", 1)]
    [InlineData(";2181;2281", ";;2281", 1)]
    [InlineData(";2181", ";2181;2281", 1)]
    [InlineData(";2181;2281", ";2181;2281", 0)]
    [InlineData("", ";2181", 0)]
    public void Reconfiguration_warns_once_if_the_client_ports_need_a_restart(string before, string after, int expected)
    {
        List<string> warnings = [];
        ClientPortChanges changes = new(_files.Read(Text(before, Tls)).Options, warnings.Add);

        changes.Check(QuorumConfiguration.Parse(Members(after)));
        changes.Check(QuorumConfiguration.Parse(Members(after)));

        Assert.Equal(expected, warnings.Count);
    }

    [Fact]
    public async Task Server_configured_in_code_opens_the_TLS_port_of_its_entry()
    {
        using TestAuthority authority = new();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(
            new()
            {
                Configure = options =>
                {
                    options.Ensemble.Servers[1] = EnsembleMemberOptions.Parse("localhost:2888:3888;;127.0.0.1:0");
                    options.Tls.Certificate = authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
                    options.Tls.ClientCertificates = ClientCertificates.None;
                },
            },
            TestContext.Current.CancellationToken);

        Assert.True(server.SecurePort > 0);
    }

    private static string Members(string ports) => $"server.1=zk1:2888:3888{ports}\nserver.2=zk2:2888:3888\nserver.3=zk3:2888:3888\n";

    private static string Text(string ports, string settings) => $"dataDir={{home}}\ninitLimit=10\nsyncLimit=5\n{Members(ports)}{settings}\n";
}
