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

namespace Coordination.Server.Tests.Security;

public sealed class CertificateValidityTests : IDisposable
{
    private const int Reloaded = 501;
    private const int NotReloaded = 502;
    private const int NotValid = 230;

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

    private static string Subject(TlsCertificates certificates) =>
        certificates.Current.CreateHandshake().ServerCertificateContext!.TargetCertificate.Subject;

    private TlsCertificates Watch()
    {
        ServerTlsOptions options = new() { ReloadCertificates = true, ClientCertificates = ClientCertificates.None };
        options.KeyStore.Location = _directory.Combine("server.pem");
        TlsCertificates certificates = new(options, new ServerLog(_logger, new MonotonicClock(_time)), _time, _calendar);
        certificates.BeginWatching();
        return certificates;
    }

    private void Write(string subject, int from, int until)
    {
        using X509Certificate2 certificate = _authority.Issue(subject, from: from, until: until);
        TestAuthority.WritePem(_directory.Combine("next.pem"), certificate);
        File.Move(_directory.Combine("next.pem"), _directory.Combine("server.pem"), overwrite: true);
    }

    private async Task<int> NextEventAsync(TimeSpan after)
    {
        _time.Advance(after);
        using CancellationTokenSource limit = new(Hang.Limit);
        return await _events.Reader.ReadAsync(limit.Token);
    }
}
