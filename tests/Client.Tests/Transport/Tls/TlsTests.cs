using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class TlsTests : TlsClientSetup
{
    [Theory]
    [InlineData(SslProtocols.Tls12, "client.pem")]
    [InlineData(SslProtocols.Tls13, "client.pem")]
    [InlineData(SslProtocols.None, "client.p12")]
    public async Task A_client_authenticates_with_its_certificate_and_transfers_large_data(SslProtocols protocol, string file)
    {
        PlatformFeatures.RequireTlsServer(protocol);
        await using EmbeddedServer server = await StartAsync(protocol);
        WriteClient(file);
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, options => Enable(options, file));

        await UseAsync(client);
    }

    [Fact]
    public async Task A_server_whose_certificate_has_the_wrong_name_is_rejected()
    {
        await using EmbeddedServer server = await StartAsync(SslProtocols.None);
        WriteClient("client.pem");
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = TestClient.Create(
            server.ConnectionString,
            options =>
            {
                Enable(options, "client.pem");
                options.Tls.ServerName = "elsewhere.example";
                options.OperationTimeout = ClientInternals.Instant;
            },
            clock);
        Task reading = client.ExistsAsync("/x", Cancellation).AsTask();
        await client.WaitForProblemAsync("TLS: ");

        var error = await Assert.ThrowsAsync<ConnectionUnavailableException>(() => clock.AdvanceUntilAsync(reading, ClientInternals.Instant));

        Assert.Contains("TLS: ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_builder_configures_the_client_certificate_and_the_validation_callback()
    {
        await using EmbeddedServer server = await StartAsync(SslProtocols.None);
        using X509Certificate2 own = Authority.Issue("CN=hook", use: TestAuthority.ClientUse);
        string? validated = null;
        var services = new ServiceCollection();
        services.AddCoordination(server.ConnectionString).UseTestClock().ConfigureTls(options =>
        {
            options.ClientCertificates = [own];
            options.RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
            {
                validated = $"{certificate!.Subject} {errors}";
                return certificate.Subject == "CN=localhost";
            };
        });
        await using ServiceProvider provider = services.BuildServiceProvider();

        IReadOnlyList<ClientInfo> identities = await provider.GetRequiredService<ICoordinationClient>().WhoAmIAsync(Cancellation);

        Assert.Equal($"CN=localhost {nameof(SslPolicyErrors.RemoteCertificateChainErrors)}", validated);
        Assert.Contains(new ClientInfo("x509", "CN=hook"), identities);
    }

    private Task<EmbeddedServer> StartAsync(SslProtocols protocols) => EmbeddedServer.StartAsync(new()
    {
        TimeProvider = new FakeTimeProvider(),
        Configure = options =>
        {
            options.Tls.OnClientPort = true;
            options.Tls.Certificate = Authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
            options.Tls.TrustedRoots.Add(Authority.Root);
            if (protocols != SslProtocols.None)
                options.Tls.Protocols = protocols;
        },
    }).AsTask();
}
