using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Network.Tls;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Security;

/// <summary>Tests that the TLS port enforces the plaintext port's limits, plus handshake limits, on misbehaving clients.</summary>
public sealed class TlsHostilityTests
{
    /// <summary>The start of a ClientHello that is never completed.</summary>
    private static readonly byte[] HalfHello = [0x16, 0x03, 0x01, 0x00, 0x06, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03];

    [Fact]
    public async Task Plaintext_on_the_TLS_port_closes_the_connection()
    {
        await using TlsFixture fixture = await TlsFixture.StartAsync();
        using RawClient client = await RawClient.DialAsync(fixture.Secure);
        await client.SendFrameAsync(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        byte[] response = await client.ReadToEndAsync();
        Assert.True(response.Length < 16, "The server sent more than a TLS alert.");
        await fixture.Server.AssertServesNewClientAsync();
    }

    [Fact]
    public async Task TLS_on_the_plaintext_port_closes_the_connection()
    {
        await using TlsFixture fixture = await TlsFixture.StartAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => fixture.DialAsync(null, fixture.Server.Endpoint));
        await fixture.Server.AssertServesNewClientAsync();
    }

    [Fact]
    public async Task A_client_that_stalls_during_the_handshake_is_disconnected()
    {
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, _) => options.Tls.HandshakeTimeout = TimeSpan.FromSeconds(4), TimeProvider.System);
        using RawClient silent = await RawClient.DialAsync(fixture.Secure);
        using RawClient client = await RawClient.DialAsync(fixture.Secure);
        await client.SendBytesAsync(HalfHello);
        Assert.Empty(await silent.ReadToEndAsync());
        Assert.Empty(await client.ReadToEndAsync());
        Assert.True(await fixture.IsServedAsync(fixture.Authority.Issue("CN=bob")));
    }

    [Fact]
    public async Task Stalled_TLS_handshakes_that_exhaust_MaxHandshakes_do_not_lock_out_other_clients()
    {
        const int Slots = 4;
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, _) => options.Tls.MaxHandshakes = Slots, TimeProvider.System);
        List<RawClient> silent = [];
        for (int i = 0; i < 10 * Slots; i++)
        {
            RawClient client = await RawClient.DialAsync(fixture.Secure);
            await client.SendBytesAsync(HalfHello);
            silent.Add(client);
        }

        // A stalled handshake can be evicted after two seconds. Until then, new connections wait.
        X509Certificate2 bob = fixture.Authority.Issue("CN=bob");
        bool served = false;
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(30));
        while (!served && !limit.IsCancellationRequested)
            served = await fixture.IsServedAsync(bob);
        Assert.True(served);
        silent.ForEach(static client => client.Dispose());
    }

    [Fact]
    public async Task An_exception_in_the_handshake_callback_is_logged_and_the_next_handshake_succeeds()
    {
        int handshakes = -1;
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, _) => options.Tls.ConfigureHandshake = _ =>
        {
            // The first call comes from the test handshake that the server runs when it loads the certificates.
            if (Interlocked.Increment(ref handshakes) == 1)
                throw new InvalidOperationException("callback failed");
        });
        X509Certificate2 bob = fixture.Authority.Issue("CN=bob");
        Assert.False(await fixture.IsServedAsync(bob));
        Assert.Contains(fixture.Server.Log, static line =>
            line.StartsWith("205 ", StringComparison.Ordinal) && line.Contains("callback failed", StringComparison.Ordinal));
        Assert.True(await fixture.IsServedAsync(bob));
    }

    [Fact]
    public async Task The_timeout_for_connections_without_a_session_and_the_request_size_limit_also_apply_over_TLS()
    {
        FakeTimeProvider time = new();
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, _) => options.SessionlessTimeout = TimeSpan.FromMilliseconds(500), time);
        X509Certificate2 bob = fixture.Authority.Issue("CN=bob");

        using RawClient idle = await fixture.DialAsync(bob);
        await Eventually.HoldsAsync(
            async () => await fixture.Server.Host.CallAsync(static (_, traffic) => traffic.SessionlessCount) == 1,
            TimeSpan.FromSeconds(30),
            () => "The connection was not accepted.");
        time.Advance(TimeSpan.FromMilliseconds(500));
        Assert.Empty(await idle.ReadToEndAsync());

        using RawClient greedy = await fixture.ConnectAsync(bob);
        await greedy.SendBytesAsync(new byte[] { 0x7f, 0xff, 0xff, 0xff });
        Assert.Empty(await greedy.ReadToEndAsync());

        using RawClient word = await fixture.DialAsync(bob);
        await word.SendBytesAsync(Encoding.ASCII.GetBytes("isro"));
        Assert.Equal("rw", Encoding.ASCII.GetString(await word.ReadToEndAsync()));
    }

    [Fact]
    public async Task Large_requests_and_replies_and_a_session_close_work_over_TLS()
    {
        await using TlsFixture fixture = await TlsFixture.StartAsync();
        byte[] large = new byte[900_000];
        new Random(1).NextBytes(large);
        using RawClient client = await fixture.ConnectAsync(fixture.Authority.Issue("CN=bob"));
        for (int i = 0; i < 4; i++)
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/large{i}", large)).Header.Error);
        for (int i = 0; i < 4; i++)
            Assert.Equal(large, await client.ReadAsync($"/large{i}"));
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.CloseSession, default(EmptyRecord))).Header.Error);
        Assert.Null(await client.ReadFrameAsync());
    }

    [Fact]
    public async Task A_changed_certificate_is_reloaded_and_an_invalid_one_is_ignored()
    {
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, w) =>
        {
            options.Tls.Certificate = null;
            options.Tls.KeyStore.Location = w.Directory.Combine("server.pem");
            options.Tls.ReloadCertificates = true;
            TestAuthority.WritePem(options.Tls.KeyStore.Location, w.Authority.Issue("CN=first"));
        }, TimeProvider.System);
        string file = fixture.Directory.Combine("server.pem");
        X509Certificate2 bob = fixture.Authority.Issue("CN=bob");
        using RawClient old = await fixture.ConnectAsync(bob);
        Assert.Equal("CN=first", old.ServerCertificate!.Subject);

        await File.WriteAllTextAsync(file, "-----BEGIN CERTIFICATE-----\nbroken\n", TestContext.Current.CancellationToken);
        await WaitForLogAsync(fixture.Server, "502 ");
        using (RawClient still = await fixture.ConnectAsync(bob))
            Assert.Equal("CN=first", still.ServerCertificate!.Subject);

        TestAuthority.WritePem(file, fixture.Authority.Issue("CN=second"));
        await WaitForLogAsync(fixture.Server, "501 ");
        using RawClient renewed = await fixture.ConnectAsync(bob);
        Assert.Equal("CN=second", renewed.ServerCertificate!.Subject);
        Assert.Equal(ErrorCode.Ok, (await old.CreateAsync("/a", [1])).Header.Error);
    }

    private static Task WaitForLogAsync(TestServer server, string start) => Eventually.HoldsAsync(
        () => server.Log.Any(line => line.StartsWith(start, StringComparison.Ordinal)), TimeSpan.FromSeconds(60), () => string.Join("\n", server.Log));
}
