using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using System.Threading.Channels;
using Coordination.Server.Admin;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Threading;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class CertificateValidityTests : IDisposable
{
    private const int Reloaded = 501;
    private const int NotReloaded = 502;
    private const int NotValid = 230;
    private const int Distrusted = 920;

    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _authority = new();
    private readonly FakeTimeProvider _time = new();
    private readonly FakeTimeProvider _calendar = new(DateTimeOffset.UtcNow);
    private readonly Channel<int> _events = Channel.CreateUnbounded<int>();
    private readonly FakeLogger _logger;

    public CertificateValidityTests() => _logger = new(FakeLogCollector.Create(new()
    {
        OutputFormatter = static record => $"{record.Id.Id}",
        OutputSink = id => _events.Writer.TryWrite(int.Parse(id, CultureInfo.InvariantCulture)),
    }));

    public void Dispose()
    {
        _authority.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(-5, -1, "expired")]
    [InlineData(2, 9, "not valid before")]
    public async Task Expired_or_not_yet_valid_certificate_does_not_replace_a_valid_one(int from, int until, string cause)
    {
        Write("CN=valid", -1, 10);
        await using TlsCertificates certificates = Watch();
        Write("CN=invalid", from, until);
        Assert.Equal(NotReloaded, await NextEventAsync(TimeSpan.FromSeconds(1)));
        Assert.Contains(cause, _logger.LatestRecord.Message, StringComparison.Ordinal);
        Assert.Equal("CN=valid", Subject(certificates));

        Write("CN=renewed", -1, 20);
        Assert.Equal(Reloaded, await NextEventAsync(TimeSpan.FromSeconds(1)));
        Assert.Equal("CN=renewed", Subject(certificates));
    }

    [Fact]
    public async Task Certificate_that_is_not_yet_valid_is_loaded_once_its_validity_period_begins()
    {
        Write("CN=valid", -1, 10);
        await using TlsCertificates certificates = Watch();
        Write("CN=early", 2, 20);
        Assert.Equal(NotReloaded, await NextEventAsync(TimeSpan.FromSeconds(1)));
        _calendar.Advance(TimeSpan.FromDays(3));
        Assert.Equal(Reloaded, await NextEventAsync(TimeSpan.FromSeconds(1)));
        Assert.Equal(("CN=early", 17), (Subject(certificates), Math.Round(certificates.TimeToExpiry.TotalDays)));
    }

    [Fact]
    public async Task Expired_certificate_at_startup_is_reported_and_can_be_replaced()
    {
        Write("CN=expired", -5, -1);
        await using TlsCertificates certificates = Watch();
        Assert.Equal([NotValid], _logger.Collector.GetSnapshot().Select(static record => record.Id.Id));
        _ = await NextEventAsync(TimeSpan.Zero);
        Write("CN=renewed", -1, 20);
        Assert.Equal(Reloaded, await NextEventAsync(TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public async Task Time_until_the_certificate_expires_is_exported_as_a_metric()
    {
        await using TlsFixture fixture = await TlsFixture.StartAsync();
        ServerStatus status = await fixture.Server.Host.Status.GetAsync();
        NumberMetric expiry = Assert.Single(status.Find<NumberMetric>("tls_certificate_expiry_seconds"));
        Assert.Equal(("client", 10), (expiry.Key, Math.Round(TimeSpan.FromSeconds(expiry.Value).TotalDays)));
    }

    [Theory]
    [InlineData(3, 3)]
    [InlineData(10, 3, 20)]
    [InlineData(10, 20, -1)]
    public async Task Expiry_includes_the_newest_copy_of_the_root_and_no_unrelated_root(int expected, params int[] rootDays)
    {
        using TestAuthority unrelated = new("CN=Unrelated");
        Write("CN=valid", -1, 10);
        Trust([unrelated.ReissueRoot(1), .. rootDays.Select(_authority.ReissueRoot)]);
        await using TlsCertificates certificates = WatchAsMember();
        Assert.Equal(expected, Math.Round(certificates.TimeToExpiry.TotalDays));
    }

    [Fact]
    public async Task Expiry_includes_a_root_that_is_only_in_the_key_store()
    {
        using TestAuthority intermediate = _authority.Certify("CN=Intermediate");
        Write(intermediate.Issue("CN=valid"), intermediate.Root, _authority.ReissueRoot(3));
        await using TlsCertificates certificates = Watch();
        Assert.Equal(3, Math.Round(certificates.TimeToExpiry.TotalDays));
    }

    [Theory]
    [InlineData("clientAuth", NotValid)]
    [InlineData("serverAuth", NotValid)]
    [InlineData("digitalSignature", Reloaded)]
    public async Task Certificate_without_a_required_usage_waits_until_the_previous_one_expires(string usage, int afterwards)
    {
        Write("CN=valid", -1, 2);
        Trust(_authority.Root);
        await using TlsCertificates certificates = WatchAsMember();
        Write(usage == "digitalSignature"
            ? _authority.Issue("CN=new", static request => request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.NonRepudiation, true)))
            : _authority.Issue("CN=new", use: usage == "clientAuth" ? TestAuthority.ServerUse : TestAuthority.ClientUse));
        Assert.Equal((NotReloaded, "CN=valid"), (await NextEventAsync(TimeSpan.FromSeconds(1)), Subject(certificates)));
        Assert.Contains(usage, _logger.LatestRecord.Message, StringComparison.Ordinal);

        _calendar.Advance(TimeSpan.FromDays(3));
        Assert.Equal((afterwards, "CN=new"), (await NextEventAsync(TimeSpan.FromSeconds(1)), Subject(certificates)));
    }

    [Fact]
    public async Task Held_back_certificate_is_reported_hourly_and_takes_effect_before_the_previous_one_expires()
    {
        using TestAuthority next = new("CN=Root That Only Peers Trust");
        Write("CN=valid", -1, 2);
        Trust(_authority.Root);
        await using TlsCertificates certificates = WatchAsMember();
        Write(next.Issue("CN=new"));
        Assert.Equal(NotReloaded, await NextEventAsync(TimeSpan.FromSeconds(1)));

        _calendar.Advance(TimeSpan.FromHours(1));
        Assert.Equal((NotReloaded, "CN=valid"), (await NextEventAsync(TimeSpan.FromSeconds(1)), Subject(certificates)));

        _calendar.Advance(certificates.TimeToExpiry - TimeSpan.FromMinutes(4));
        Assert.Equal((Reloaded, "CN=new"), (await NextEventAsync(TimeSpan.FromSeconds(1)), Subject(certificates)));
        Assert.Equal(Distrusted, await NextEventAsync(TimeSpan.Zero));
    }

    [Fact]
    public async Task Client_port_needs_neither_clientAuth_nor_trust_that_the_previous_certificate_lacked()
    {
        using TestAuthority next = new("CN=Next Root");
        Write("CN=valid", -1, 10);
        await using TlsCertificates certificates = Watch();
        Write(next.Issue("CN=new", use: TestAuthority.ServerUse));
        Assert.Equal((Reloaded, "CN=new"), (await NextEventAsync(TimeSpan.FromSeconds(1)), Subject(certificates)));
    }

    [Fact]
    public async Task Certificate_of_a_new_authority_waits_for_the_trust_store_whose_changes_always_take_effect()
    {
        using TestAuthority next = new("CN=Next Root");
        using TestAuthority removed = new("CN=Removed Root");
        Write("CN=valid", -1, 10);
        Trust(_authority.Root, removed.Root);
        await using TlsCertificates certificates = WatchAsMember();
        Write(next.Issue("CN=new"));
        Trust(_authority.Root);
        Assert.Equal((NotReloaded, "CN=valid"), (await NextEventAsync(TimeSpan.FromSeconds(1)), Subject(certificates)));
        Assert.Equal(_authority.Root, Assert.Single(certificates.Current.Roots));

        Trust(_authority.Root, next.Root);
        Assert.Equal((Reloaded, "CN=new"), (await NextEventAsync(TimeSpan.FromSeconds(1)), Subject(certificates)));

        Trust(_authority.Root);
        Assert.Equal((Reloaded, Distrusted), (await NextEventAsync(TimeSpan.FromSeconds(1)), await NextEventAsync(TimeSpan.Zero)));
    }

    [Theory]
    [InlineData("zk1.a.test all.a.test", "zk2.a.test all.a.test", "zk1.a.test", NotReloaded)]
    [InlineData("zk1.a.test all.a.test", "ZK1.a.test", "zk1.a.test", Reloaded)]
    [InlineData("zk1.a.test localhost", "zk2.a.test localhost", "0.0.0.0", NotReloaded)]
    [InlineData("*.a.test", "zk1.a.test", "0.0.0.0", Reloaded)]
    [InlineData("*.a.test", "*.a.test", "0.0.0.0", Reloaded)]
    [InlineData("*.a.test", "*.b.test", "0.0.0.0", NotReloaded)]
    [InlineData("zk1.a.test", "*.a.test", "zk1.a.test", Reloaded)]
    [InlineData("zk1.a.test", "*.a.test", "zk1.a.test", NotReloaded, true, true)]
    [InlineData("zk1.a.test", "zk2.a.test", "zk1.a.test", Reloaded, false)]
    public async Task Renewed_certificate_must_keep_the_name_that_peers_check(
        string previous, string renewed, string host, int expected, bool verifies = true, bool binds = false)
    {
        WriteFor(previous);
        Trust(_authority.Root);
        await using TlsCertificates certificates = WatchAsMember(new() { VerifyHostNames = verifies, BindCertificateToServerId = binds });
        certificates.OwnHosts = [host];
        WriteFor(renewed);
        Assert.Equal(expected, await NextEventAsync(TimeSpan.FromSeconds(1)));

        void WriteFor(string hosts)
        {
            SubjectAlternativeNameBuilder names = new();
            Array.ForEach(hosts.Split(' '), names.AddDnsName);
            Write(_authority.Issue("CN=member", request => request.CertificateExtensions.Add(names.Build())));
        }
    }

    private static string Subject(TlsCertificates certificates) =>
        certificates.Current.CreateHandshake().ServerCertificateContext!.TargetCertificate.Subject;

    private TlsCertificates WatchAsMember(QuorumTlsOptions? quorum = null)
    {
        quorum ??= new();
        quorum.TrustStore.Location = _directory.Combine("trust.pem");
        return Watch(quorum);
    }

    private TlsCertificates Watch(QuorumTlsOptions? quorum = null)
    {
        ServerTlsOptions options = quorum?.Common ?? new() { ClientCertificates = ClientCertificates.None };
        options.ReloadCertificates = true;
        options.KeyStore.Location = _directory.Combine("server.pem");
        TlsCertificates certificates = new(options, new ServerLog(_logger, new MonotonicClock(_time)), _time, _calendar) { Quorum = quorum };
        certificates.BeginWatching();
        return certificates;
    }

    private void Write(string subject, int from, int until)
    {
        using X509Certificate2 certificate = _authority.Issue(subject, from: from, until: until);
        Write(certificate);
    }

    private void Trust(params X509Certificate2[] roots) =>
        File.WriteAllLines(_directory.Combine("trust.pem"), roots.Select(static root => root.ExportCertificatePem()));

    private void Write(X509Certificate2 certificate, params X509Certificate2[] issuers)
    {
        TestAuthority.WritePem(_directory.Combine("next.pem"), certificate, null, issuers);
        File.Move(_directory.Combine("next.pem"), _directory.Combine("server.pem"), overwrite: true);
    }

    private async Task<int> NextEventAsync(TimeSpan after)
    {
        _time.Advance(after);
        using CancellationTokenSource limit = new(Hang.Limit);
        return await _events.Reader.ReadAsync(limit.Token);
    }
}
