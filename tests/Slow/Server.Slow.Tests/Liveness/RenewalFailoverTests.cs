using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>Tests that changes to the members' certificate files do not break the next election.</summary>
[Collection(nameof(Exclusive))]
public sealed class RenewalFailoverTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _authority = new();
    private readonly TestAuthority _next = new("CN=Next Root");

    public void Dispose()
    {
        _next.Dispose();
        _authority.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("clientAuth")]
    [InlineData("is not trusted")]
    [InlineData("this server's name")]
    [InlineData("expired")]
    public async Task Faulty_renewal_is_reported_and_the_next_election_succeeds(string cause)
    {
        await using ProcessEnsemble ensemble = await StartAsync(_authority.Root);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("localhost");
        Install(cause switch
        {
            "clientAuth" => _authority.Issue("CN=renewed", use: TestAuthority.ServerUse),
            "is not trusted" => _next.Issue("CN=renewed"),
            "expired" => _authority.Issue("CN=renewed", from: -5, until: -1),
            _ => _authority.Issue("CN=renewed", request => request.CertificateExtensions.Add(names.Build())),
        });
        await AllLogAsync(ensemble, "TLS certificates");

        await ensemble.RequireFailoverAsync($"a renewal was rejected ({cause})");
        await AllLogAsync(ensemble, cause);
    }

    [Fact]
    public async Task Expiring_root_shows_in_the_metric_and_can_be_replaced_after_the_certificates()
    {
        using X509Certificate2 expiring = _authority.ReissueRoot(until: 3);
        await using ProcessEnsemble ensemble = await StartAsync(expiring);
        Assert.Equal(3, await DaysLeftAsync(ensemble.Members[0]));

        Install(_next.Issue("CN=renewed", until: 20));
        await AllLogAsync(ensemble, "is not trusted");
        Trust(expiring, _next.Root);
        await AllLogAsync(ensemble, "Reloaded the TLS certificates");

        Assert.Equal(20, await DaysLeftAsync(ensemble.Members[0]));
        await ensemble.RequireFailoverAsync("the authority was replaced");
    }

    private static Task AllLogAsync(ProcessEnsemble ensemble, string text) =>
        Task.WhenAll(ensemble.Members.Where(static member => member.IsRunning).Select(member => member.LogsAsync(text)));

    private static async Task<double> DaysLeftAsync(MemberProcess member)
    {
        string metrics = await member.SendCommandAsync("mntr", Cancellation);
        string seconds = metrics.Split("zk_quorum_tls_certificate_expiry_seconds\t")[1].Split('\n')[0];
        return Math.Round(TimeSpan.FromSeconds(long.Parse(seconds, CultureInfo.InvariantCulture)).TotalDays);
    }

    private Task<ProcessEnsemble> StartAsync(X509Certificate2 root)
    {
        Install(_authority.Issue("CN=member"));
        Trust(root);
        Dictionary<string, string> settings = new(StringComparer.Ordinal)
        {
            ["sslQuorum"] = "true",
            ["sslQuorumReloadCertFiles"] = "true",
            ["ssl.quorum.keyStore.location"] = _directory.Combine("member.pem"),
            ["ssl.quorum.trustStore.location"] = _directory.Combine("trust.pem"),
        };
        return ProcessEnsemble.StartAsync(new() { Configuration = settings }, Cancellation);
    }

    private void Install(X509Certificate2 certificate)
    {
        using (certificate)
            TestAuthority.WritePem(_directory.Combine("next"), certificate);
        File.Move(_directory.Combine("next"), _directory.Combine("member.pem"), overwrite: true);
    }

    private void Trust(params X509Certificate2[] roots)
    {
        File.WriteAllLines(_directory.Combine("next"), roots.Select(static root => root.ExportCertificatePem()));
        File.Move(_directory.Combine("next"), _directory.Combine("trust.pem"), overwrite: true);
    }
}
