using System.Net;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Runtime.Persistence;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class PollingTlsTests() : TlsTests(polls: true);

public sealed class StreamTlsTests() : TlsTests(polls: false);

public abstract class TlsTests(bool polls)
{
    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
    public async Task Client_certificate_provides_an_x509_identity(SslProtocols version)
    {
        PlatformFeatures.RequireTlsServer(version);
        await using TlsFixture fixture = await StartAsync();
        using X509Certificate2 bob = fixture.Authority.Issue("CN=bob, O=\"Example, Inc.\"", use: TestAuthority.ClientUse);
        using RawClient client = await fixture.DialAsync(bob, protocols: version);
        await client.HandshakeAsync(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        RawReply created = await client.CallAsync(OpCode.Create, new CreateRequest("/mine", [1], Acl.Creator, CreateMode.Persistent));
        Assert.Equal(ErrorCode.Ok, created.Header.Error);
        GetAclResponse acl = (await client.CallAsync(OpCode.GetAcl, new GetAclRequest("/mine"))).As<GetAclResponse>();
        Assert.Equal([new Acl(Permissions.All, "x509", "CN=bob,O=Example\\, Inc.")], acl.Acl!);

        // The plain port serves the same tree, but grants no certificate identity.
        using RawClient plain = await fixture.Server.ConnectAsync();
        Assert.Equal(ErrorCode.NoAuth, (await plain.CallAsync(OpCode.GetData, new GetDataRequest("/mine", false))).Header.Error);
    }

    [Fact]
    public async Task Client_without_a_trusted_certificate_is_rejected()
    {
        await using TlsFixture fixture = await StartAsync();
        TestAuthority good = fixture.Authority;
        using TestAuthority other = new("CN=Test Root");
        Assert.False(await fixture.IsServedAsync(null), "without a certificate");
        Assert.False(await fixture.IsServedAsync(other.Issue("CN=bob", use: TestAuthority.ClientUse)), "another issuer with the same name");
        Assert.False(await fixture.IsServedAsync(good.Issue("CN=bob", use: TestAuthority.ClientUse, from: -3, until: -1)), "expired");
        Assert.False(await fixture.IsServedAsync(good.Issue("CN=bob", use: TestAuthority.ClientUse, from: 1)), "not valid yet");
        Assert.False(await fixture.IsServedAsync(good.Issue("CN=bob", use: TestAuthority.ServerUse)), "for another use");
        Assert.True(await fixture.IsServedAsync(good.Issue("CN=bob", use: TestAuthority.ClientUse)), "a good one");
        Assert.True(await fixture.IsServedAsync(good.Issue("CN=bob")), "for every use");
        await DiskFullTests.WaitForValueAsync(fixture.Server, "205 ");
    }

    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
    public async Task Client_without_a_certificate_is_rejected_in_every_TLS_version(SslProtocols version)
    {
        PlatformFeatures.RequireTlsServer(version);
        await using TlsFixture fixture = await StartAsync();
        Assert.False(await fixture.IsServedAsync(null, version));
    }

    [Fact]
    public async Task ClientAuth_want_accepts_a_missing_certificate_but_rejects_an_untrusted_one()
    {
        await using TlsFixture fixture = await StartAsync((options, _) => options.Tls.ClientCertificates = ClientCertificates.Want);
        using TestAuthority other = new();
        Assert.True(await fixture.IsServedAsync(null));
        Assert.True(await fixture.IsServedAsync(fixture.Authority.Issue("CN=bob")));
        Assert.False(await fixture.IsServedAsync(other.Issue("CN=bob")));
    }

    [Fact]
    public async Task ClientAuth_none_grants_no_certificate_identity()
    {
        await using TlsFixture fixture = await StartAsync((options, _) => options.Tls.ClientCertificates = ClientCertificates.None);
        using RawClient client = await fixture.ConnectAsync(fixture.Authority.Issue("CN=bob"));
        WhoAmIResponse me = (await client.CallAsync(OpCode.WhoAmI, default(EmptyRecord))).As<WhoAmIResponse>();
        Assert.Equal(["ip"], me.Identities!.Select(static identity => identity.Scheme!));
    }

    [Fact]
    public async Task Client_certificate_is_accepted_only_with_its_chain_of_intermediates()
    {
        await using TlsFixture fixture = await StartAsync();
        TestAuthority issuer = fixture.Authority;
        X509Certificate2Collection chain = [];
        for (int i = 0; i < 8; i++)
        {
            issuer = issuer.Certify($"CN=Intermediate {i}");
            chain.Add(issuer.Root);
        }

        using X509Certificate2 bob = issuer.Issue("CN=bob", use: TestAuthority.ClientUse);
        Assert.False(await fixture.IsServedAsync(bob), "the server must not fetch a missing chain");
        using RawClient client = await RawClient.DialAsync(fixture.Secure);
        await client.BeginTlsAsync(fixture.OptionsOf(bob, chain: chain));
        Assert.NotEqual(0, (await client.HandshakeAsync(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false))).SessionId);
    }

    [Fact]
    public async Task Superuser_certificate_bypasses_ACLs()
    {
        await using TlsFixture fixture = await StartAsync((options, _) => options.Security.SuperSubject = "CN=root");
        using RawClient bob = await fixture.ConnectAsync(fixture.Authority.Issue("CN=bob"));
        await bob.CallAsync(OpCode.Create, new CreateRequest("/closed", [1], [new(Permissions.None, "world", "anyone")], CreateMode.Persistent));
        Assert.Null(await bob.ReadAsync("/closed"));
        using RawClient root = await fixture.ConnectAsync(fixture.Authority.Issue("CN=root"));
        Assert.Equal([1], await root.ReadAsync("/closed"));
    }

    [Fact]
    public async Task Client_certificate_must_contain_the_clients_address_if_verification_is_on()
    {
        await using TlsFixture fixture = await StartAsync((options, _) => options.Tls.VerifyClientAddress = true);
        Assert.True(await fixture.IsServedAsync(fixture.Authority.Issue("CN=bob")));
        Assert.False(await fixture.IsServedAsync(fixture.Authority.Issue("CN=127.0.0.1", static _ => { })), "a subject does not count as an address");
        Assert.False(await fixture.IsServedAsync(fixture.Authority.Issue("CN=bob", static request =>
        {
            SubjectAlternativeNameBuilder names = new();
            names.AddIpAddress(IPAddress.Parse("127.0.0.2"));
            request.CertificateExtensions.Add(names.Build());
        })));
    }

    [Fact]
    public async Task Session_can_move_from_the_TLS_port_to_the_plain_port()
    {
        await using TlsFixture fixture = await StartAsync();
        using RawClient secure = await fixture.ConnectAsync(fixture.Authority.Issue("CN=bob"));
        await secure.CreateAsync("/a", [1], CreateMode.Ephemeral);
        using RawClient plain = await RawClient.ConnectAsync(
            fixture.Server.Endpoint, 10_000, secure.Session.SessionId, secure.Session.Password);
        Assert.Equal(secure.Session.SessionId, plain.Session.SessionId);
        Assert.Null(await secure.ReadFrameAsync());
        Assert.Equal([1], await plain.ReadAsync("/a"));
    }

    [Fact]
    public async Task Unified_port_accepts_TLS_and_plain_text()
    {
        await using TlsFixture fixture = await StartAsync((options, _) =>
        {
            options.Tls.Port = null;
            options.Tls.OnClientPort = true;
        });
        Assert.Null(fixture.Server.Host.SecureEndpoint);
        IPEndPoint both = fixture.Server.Endpoint;
        Assert.Equal("imok", await FourLetterWord.SendCommandAsync(both.Port, "ruok", TestContext.Current.CancellationToken));
        using RawClient plain = await fixture.Server.ConnectAsync();
        await plain.CreateAsync("/a", [1]);
        using RawClient secure = await fixture.ConnectAsync(fixture.Authority.Issue("CN=bob"), both);
        Assert.Equal([1], await secure.ReadAsync("/a"));
        await Assert.ThrowsAnyAsync<Exception>(async () => await fixture.ConnectAsync(null, both));
    }

    [Fact]
    public async Task Server_can_run_with_only_a_TLS_port()
    {
        await using TlsFixture fixture = await StartAsync((options, _) =>
        {
            options.PlainPort = false;
            options.Tls.HandshakeTimeout = TimeSpan.FromSeconds(1);
        });
        Assert.Equal(fixture.Secure, fixture.Server.Endpoint);

        X509Certificate2 bob = fixture.Authority.Issue("CN=bob");
        Assert.True(await fixture.IsServedAsync(bob));
        using RawClient plain = await RawClient.DialAsync(fixture.Server.Endpoint);
        await plain.SendBytesAsync(Encoding.ASCII.GetBytes("ruok"));
        Task<byte[]> reply = plain.ReadToEndAsync();
        await fixture.Server.Time.AdvanceUntilAsync(reply, TimeSpan.FromSeconds(1));
        Assert.DoesNotContain("imok", Encoding.ASCII.GetString(await reply), StringComparison.Ordinal);
    }

    private Task<TlsFixture> StartAsync(Action<CoordinationServerOptions, TlsFixture>? change = null) => TlsFixture.StartAsync((options, fixture) =>
    {
        options.Transport = polls ? TransportKind.Polling : TransportKind.Streams;
        change?.Invoke(options, fixture);
    });
}
