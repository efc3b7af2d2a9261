using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Tls;

internal sealed class TlsFixture : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();

    private TlsFixture()
    {
    }

    public TestAuthority Authority { get; } = new();

    public TempDirectory Directory => _directory;

    public TestServer Server { get; private set; } = null!;

    public IPEndPoint Secure => Server.Host.SecureEndpoint!;

    public static async Task<TlsFixture> StartAsync(Action<CoordinationServerOptions, TlsFixture>? configure = null, TimeProvider? time = null)
    {
        TlsFixture fixture = new();
        CoordinationServerOptions options = TestServer.Options(fixture._directory.Combine("data"));
        options.Tls.Port = 0;
        options.Tls.Certificate = fixture.Authority.Issue("CN=server", use: TestAuthority.ServerUse);
        options.Tls.TrustedRoots.Add(fixture.Authority.Root);
        configure?.Invoke(options, fixture);
        fixture.Server = await TestServer.StartAsync(options, time: time);
        return fixture;
    }

    public async Task RestartAsync(Action<CoordinationServerOptions>? configure = null)
    {
        CoordinationServerOptions options = await Server.Host.QueryAsync(static server => server.Options);
        await Server.DisposeAsync();
        configure?.Invoke(options);
        Server = await TestServer.StartAsync(options);
    }

    /// <summary>Connects and completes the TLS handshake, without opening a session.</summary>
    public async Task<RawClient> DialAsync(X509Certificate2? certificate, IPEndPoint? endpoint = null, SslProtocols protocols = SslProtocols.None)
    {
        RawClient client = await RawClient.DialAsync(endpoint ?? Secure);
        try
        {
            await client.BeginTlsAsync(OptionsOf(certificate, protocols));
            return client;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    public async Task<RawClient> ConnectAsync(X509Certificate2? certificate, IPEndPoint? endpoint = null)
    {
        RawClient client = await DialAsync(certificate, endpoint);
        await client.HandshakeAsync(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        return client;
    }

    /// <summary>
    /// Whether a client with this certificate gets a session. In TLS 1.3, a client learns of a rejection only after its handshake.
    /// </summary>
    public async Task<bool> IsServedAsync(X509Certificate2? certificate, SslProtocols protocols = SslProtocols.None)
    {
        try
        {
            using RawClient client = await DialAsync(certificate, protocols: protocols);
            await client.HandshakeAsync(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
            return client.Session.SessionId != 0;
        }
        catch (Exception e) when (e is AuthenticationException or IOException or SocketException)
        {
            return false;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync();
        Authority.Dispose();
        _directory.Dispose();
    }

    public SslClientAuthenticationOptions OptionsOf(
        X509Certificate2? certificate, SslProtocols protocols = SslProtocols.None, X509Certificate2Collection? chain = null) => new()
        {
            TargetHost = "localhost",
            EnabledSslProtocols = protocols,
            ClientCertificateContext = certificate is null ? null : SslStreamCertificateContext.Create(certificate, chain, offline: true),
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { Authority.Root },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
}
