using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Network;
using Coordination.Server.Tests.Admin.Http;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class ClientReportTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly TestAuthority _namesake = new();
    private TlsFixture _fixture = null!;

    public async ValueTask InitializeAsync() => _fixture = await TlsFixture.StartAsync(
        static (options, _) => options.Security.SuperSubject = "CN=admin", _time);

    public async ValueTask DisposeAsync()
    {
        await _fixture.DisposeAsync();
        _namesake.Dispose();
    }

    [Fact]
    public async Task Sessions_are_listed_by_certificate_with_the_key_of_its_authority()
    {
        await _fixture.RestartAsync(options => options.Tls.TrustedRoots.Add(_namesake.Root));
        (X509Certificate2 old, X509Certificate2 renewed) = (Issue(_fixture.Authority), Issue(_namesake));
        using RawClient first = await _fixture.ConnectAsync(old);
        using RawClient second = await _fixture.ConnectAsync(old);
        using RawClient third = await _fixture.ConnectAsync(renewed);
        using RawClient sessionless = await _fixture.DialAsync(old);
        using RawClient plain = await _fixture.Server.ConnectAsync();

        string report = await DiagAsync("CN=admin");

        Assert.Contains($"\tx509%3ACN%3Dorders\t2\t127.0.0.1=2\t{Keys(old, _fixture.Authority)}", report, StringComparison.Ordinal);
        Assert.Contains($"\tx509%3ACN%3Dorders\t1\t127.0.0.1=1\t{Keys(renewed, _namesake)}", report, StringComparison.Ordinal);
        Assert.EndsWith("client.2\tanonymous\t1\t127.0.0.1=1\nclients\tcomplete\n", report, StringComparison.Ordinal);

        static string Keys(X509Certificate2 certificate, TestAuthority authority) =>
            $"{ClientCertificate.KeyOf(certificate)}\t{ClientCertificate.KeyOf(authority.Root)}\t{new DateTimeOffset(certificate.NotAfter).ToUnixTimeSeconds()}\tvalid\n";
    }

    [Fact]
    public async Task Only_a_certificate_that_may_list_all_applications_gets_the_report()
    {
        using RawClient admin = await _fixture.ConnectAsync(_fixture.Authority.Issue("CN=admin"));
        Assert.EndsWith("clients\tdenied\n", await DiagAsync("CN=ann"), StringComparison.Ordinal);
        await admin.CreateAsync("/apps", []);
        await admin.CreateAsync("/apps/:registry", []);
        await admin.CallAsync(OpCode.SetAcl, new SetAclRequest("/apps/:registry", [new Acl(Permissions.Read, "x509", "CN=ann")], -1));

        Assert.Contains("CN%3Dadmin", await DiagAsync("CN=ann"), StringComparison.Ordinal);
        Assert.All(
            [await DiagAsync("CN=orders"), await DiagAsync(subject: null)],
            static reply => Assert.EndsWith("\nclients.expiring\t0\nclients\tdenied\n", reply, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_certificate_counts_as_expiring_relative_to_its_lifetime_and_while_it_is_in_use()
    {
        using RawClient shortLived = await _fixture.ConnectAsync(_fixture.Authority.Issue("CN=billing", from: -2, until: 1));
        Assert.Equal("0", await ExpiringAsync());

        X509Certificate2 old = _fixture.Authority.Issue("CN=orders", from: -29, until: 1);
        using (await _fixture.ConnectAsync(old))
        using (await _fixture.ConnectAsync(old))
            Assert.Equal("1", await ExpiringAsync());

        await Eventually.HoldsAsync(async () => await ExpiringAsync() == "0", static () => "the closed connections still count");
    }

    [Fact]
    public async Task A_rejection_names_the_subject_and_the_reason_and_an_expired_client_stays_listed_for_a_minute()
    {
        using TestAuthority other = new("CN=Other");
        TestAuthority good = _fixture.Authority;
        (X509Certificate2? Certificate, string Text)[] cases =
        [
            (null, "the client sent no certificate"),
            (other.Issue("CN=a", from: -3, until: -1), "\"CN=a\" was issued by \"CN=Other\", which this server does not trust"),
            (good.Issue("CN=b", from: 1), "\"CN=b\" is not valid before 2"),
            (good.Issue("CN=c", use: TestAuthority.ServerUse), "\"CN=c\" or one of its issuers lacks the extended key usage"),
            (good.Issue("CN=d", from: -3, until: -1), "\"CN=d\" expired at 2"),
            (good.Issue("CN=e", from: -3, until: -1), "\"CN=e\" expired at 2"),
        ];
        foreach ((X509Certificate2? certificate, string text) in cases)
        {
            Assert.False(await _fixture.IsServedAsync(certificate));
            await Eventually.HoldsAsync(
                () => _fixture.Server.Log.Any(line => line.StartsWith("205 ", StringComparison.Ordinal) && line.Contains(text, StringComparison.Ordinal)),
                () => string.Join('\n', _fixture.Server.Log));
        }

        Assert.Equal("2", await ExpiringAsync());
        Assert.Contains("CN%3Dd\t0\t127.0.0.1=0\t", await DiagAsync("CN=admin"), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("0", await ExpiringAsync());
    }

    [Fact]
    public async Task A_certificate_expires_with_its_intermediate_authority()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 issuer = _fixture.Authority.Issue(
            "CN=Issuer", static request => request.CertificateExtensions[0] = new X509BasicConstraintsExtension(true, false, 0, true), from: -29, until: 1);
        using X509Certificate2 leaf = new CertificateRequest("CN=orders", key, HashAlgorithmName.SHA256).Create(
            issuer.SubjectName, X509SignatureGenerator.CreateForECDsa(issuer.GetECDsaPrivateKey()!), _time.Start.AddDays(-1), _time.Start.AddDays(20), [1]);
        using X509Certificate2 withKey = X509CertificateLoader.LoadPkcs12(leaf.CopyWithPrivateKey(key).Export(X509ContentType.Pkcs12), null);
        using RawClient client = await RawClient.DialAsync(_fixture.Secure);

        await client.BeginTlsAsync(_fixture.OptionsOf(withKey, chain: [issuer]));
        await client.HandshakeAsync(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));

        Assert.Equal("1", await ExpiringAsync());
    }

    /// <summary>Adds the authority's key identifier, without which only one of two roots with the same name may be tried.</summary>
    private static X509Certificate2 Issue(TestAuthority authority, string subject = "CN=orders") => authority.Issue(
        subject, request => request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority.Root, includeKeyIdentifier: true, includeIssuerAndSerial: false)));

    private async Task<string> ExpiringAsync() => (await _fixture.Server.Host.MntrAsync())["zk_client_certificates_expiring"];

    private async Task<string> DiagAsync(string? subject)
    {
        using RawClient client = subject is null ? await _fixture.Server.DialAsync() : await _fixture.DialAsync(Issue(_fixture.Authority, subject));
        await client.SendBytesAsync("diag"u8.ToArray());
        return Encoding.UTF8.GetString(await client.ReadToEndAsync());
    }
}
