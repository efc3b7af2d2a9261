using Coordination.Protocol;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Tests.Network.Ensemble;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Security;

public sealed class SecureElectionTests : IDisposable
{
    private readonly PeerPair _pair = new PeerPair().WithTls().WithSasl();

    public SecureElectionTests()
    {
        _pair.Learner.QuorumTls.Certificate = _pair.Authority.Issue("CN=one");
        _pair.Leader.QuorumTls.Certificate = _pair.Authority.Issue("CN=two");
    }

    public void Dispose() => _pair.Dispose();

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Members_elect_a_leader_over_secured_connections(bool usesTls, bool usesSasl)
    {
        foreach (CoordinationServerOptions options in new[] { _pair.Learner, _pair.Leader })
        {
            options.QuorumTls.Enabled = options.QuorumTls.BindCertificateToServerId = usesTls;
            options.QuorumSasl.RequireOutgoing = options.QuorumSasl.RequireIncoming = usesSasl;
        }

        await RunAsync(async (one, two) =>
        {
            Assert.Equal(2, (await one.Outcome.WaitAsync(Hang.Limit)).Vote.Leader);
            Assert.Equal(2, (await two.Outcome.WaitAsync(Hang.Limit)).Vote.Leader);
        });
    }

    [Theory]
    [InlineData("password", "its password is wrong")]
    [InlineData("no SASL", "did not authenticate")]
    [InlineData("no TLS", "does not use TLS")]
    [InlineData("authority", "is not trusted")]
    [InlineData("server id", "does not contain the host of server 2")]
    public async Task Peer_with_a_wrong_or_missing_credential_cannot_vote(string fault, string explanation)
    {
        using TestAuthority other = new("CN=Other Root");
        (QuorumTlsOptions tls, QuorumSaslOptions sasl) = (_pair.Leader.QuorumTls, _pair.Leader.QuorumSasl);
        sasl.Password = fault == "password" ? "canary-2" : sasl.Password;
        sasl.RequireOutgoing = sasl.RequireIncoming = fault != "no SASL";
        tls.Enabled = fault != "no TLS";
        tls.Certificate = fault switch
        {
            "authority" => other.Issue("CN=two"),
            "server id" => PeerPair.Issue(_pair.Authority, "zk3.test.invalid"),
            _ => tls.Certificate,
        };
        _pair.Learner.QuorumTls.VerifyHostNames = false;
        _pair.Learner.QuorumTls.BindCertificateToServerId = true;

        await RunAsync(async (one, two) =>
        {
            await Eventually.HoldsAsync(
                () => WarningsOf(one).Any(line => line.StartsWith("refused", StringComparison.Ordinal) && line.Contains(explanation, StringComparison.Ordinal)),
                Hang.Limit,
                () => string.Join('\n', WarningsOf(one)));
            Assert.False(one.Outcome.IsCompleted || two.Outcome.IsCompleted);
            Assert.DoesNotContain("canary", string.Join('\n', [_pair.Log.ToString(), .. WarningsOf(one), .. WarningsOf(two)]), StringComparison.Ordinal);
        });
    }

    private static string[] WarningsOf(ElectingServer server)
    {
        lock (server.Warnings)
            return [.. server.Warnings];
    }

    private ElectionTransportOptions TransportOptions(long id, CoordinationServerOptions options) => new()
    {
        MyId = id,
        Security = _pair.Create(options),
    };

    private async Task RunAsync(Func<ElectingServer, ElectingServer, Task> check)
    {
        await using ElectingServer one = new(1, TransportOptions(1, _pair.Learner)) { FinalWait = 10 };
        await using ElectingServer two = new(2, TransportOptions(2, _pair.Leader)) { FinalWait = 10 };
        await one.ListenAsync();
        await two.ListenAsync();
        QuorumConfiguration members = QuorumConfiguration.Parse($"server.1=127.0.0.1:1:{one.Port}\nserver.2=127.0.0.1:2:{two.Port}");
        one.Begin(members);
        two.Begin(members);
        await check(one, two);
    }
}
