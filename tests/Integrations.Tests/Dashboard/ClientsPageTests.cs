using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Dashboard.Tests;

public sealed class ClientsPageTests : IAsyncLifetime
{
    private readonly TempDirectory _files = new();
    private readonly TestAuthority _authority = new();
    private EmbeddedServer _server = null!;

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(_files.Combine("ca.pem"), _authority.Root.ExportCertificatePem());
        _server = await EmbeddedServer.StartAsync(new()
        {
            TimeProvider = new FakeTimeProvider(DateTimeOffset.UtcNow),
            Configure = options =>
            {
                options.FourLetterWords = new HashSet<string> { "srvr", "mntr" };
                options.Security.SuperSubject = "CN=admin";
                options.Tls.OnClientPort = true;
                options.Tls.Certificate = _authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
                options.Tls.TrustedRoots.Add(_authority.Root);
            },
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _authority.Dispose();
        _files.Dispose();
    }

    [Fact]
    public async Task The_administrator_sees_each_certificate_with_its_sessions_and_the_expiring_one_first()
    {
        using X509Certificate2 old = _authority.Issue("CN=orders", from: -29, until: 1);
        using X509Certificate2 renewed = _authority.Issue("CN=orders", until: 20);
        await using CoordinationClient first = await ConnectAsync(old);
        await using CoordinationClient second = await ConnectAsync(old);
        await using CoordinationClient third = await ConnectAsync(renewed);
        await using Site site = await StartAsync("CN=admin");

        JsonNode page = await site.ViewAsync("clients?filter=orders");

        Assert.Null((string?)page["unknown"]);
        Assert.Equal(
            [Row(2, "Expiring", old), Row(1, "Valid", renewed)],
            page["list"]!["items"]!.AsArray().Select(static row => $"{row!["identity"]} {row["sessions"]} {row["state"]} {row["expires"]}"));
        Assert.Equal(2, Site.Column(page["list"], "key").OfType<string>().Distinct(StringComparer.Ordinal).Count());

        static string Row(int sessions, string state, X509Certificate2 certificate) =>
            FormattableString.Invariant($"x509:CN=orders {sessions} {state} {new DateTimeOffset(certificate.NotAfter).ToUnixTimeMilliseconds()}");
    }

    [Fact]
    public async Task An_application_sees_no_client_and_is_told_why()
    {
        await using Site site = await StartAsync("CN=shop");

        JsonNode page = await site.ViewAsync("clients");

        Assert.Contains("the certificate of the administrator", (string?)page["unknown"], StringComparison.Ordinal);
        Assert.Empty(Site.Column(page["list"], "identity"));
    }

    private async Task<Site> StartAsync(string subject)
    {
        using X509Certificate2 certificate = _authority.Issue(subject);
        Action<CoordinationOptions> present = Presenting(certificate);
        return await Site.WithStoppedClockAsync(_server.ConnectionString, (services, _) => services.AddCoordination(present));
    }

    private async Task<CoordinationClient> ConnectAsync(X509Certificate2 certificate)
    {
        CoordinationClient client = TestClient.Create(_server.ConnectionString, Presenting(certificate));
        await client.ExistsAsync("/");
        return client;
    }

    private Action<CoordinationOptions> Presenting(X509Certificate2 certificate)
    {
        string file = _files.Combine($"{Guid.NewGuid():N}.pem");
        TestAuthority.WritePem(file, certificate);
        return options => (options.Tls.Enabled, options.Tls.AuthoritiesFile, options.Tls.CertificateFile) = (true, _files.Combine("ca.pem"), file);
    }
}
