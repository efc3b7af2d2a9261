using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Coordination.Server.Network;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class HandshakeAdmissionTests
{
    /// <summary>A complete record that contains only the start of a ClientHello.</summary>
    private static readonly byte[] StalledHello = [0x16, 0x03, 0x01, 0x00, 0x06, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03];

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Clients_beyond_the_limit_wait_and_are_served()
    {
        await using TlsFixture fixture = await StartWithOneSlotAsync();
        using X509Certificate2 bob = fixture.Authority.Issue("CN=bob");
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => fixture.IsServedAsync(bob))), Assert.True);
    }

    [Fact]
    public async Task An_incomplete_first_record_takes_no_slot()
    {
        await using TlsFixture fixture = await StartWithOneSlotAsync();
        using RawClient stalled = await SendAsync(fixture, StalledHello[..^1]);
        Assert.True(await fixture.IsServedAsync(fixture.Authority.Issue("CN=bob")));

        await WaitForMetricAsync(fixture, "outstanding_tls_handshake\t0");
        await stalled.SendBytesAsync(StalledHello.AsMemory(^1));
        await WaitForMetricAsync(fixture, "outstanding_tls_handshake\t1");
    }

    [Fact]
    public async Task A_waiting_client_replaces_a_stalled_one_and_a_disconnected_one_leaves_the_queue()
    {
        await using TlsFixture fixture = await StartWithOneSlotAsync();
        using RawClient stalled = await SendAsync(fixture, StalledHello);
        await WaitForMetricAsync(fixture, "outstanding_tls_handshake\t1");
        Task<bool> served = fixture.IsServedAsync(fixture.Authority.Issue("CN=bob"));
        using (await SendAsync(fixture, StalledHello))
            await WaitForMetricAsync(fixture, "outstanding_tls_handshake\t3");
        await WaitForMetricAsync(fixture, "outstanding_tls_handshake\t2");

        _time.Advance(HandshakeSlots.GracePeriod);
        Assert.True(await served);
        Assert.Empty(await stalled.ReadToEndAsync());
        await WaitForMetricAsync(fixture, "tls_handshake_exceeded\t2");
    }

    [Fact]
    public async Task Plain_text_is_rejected_at_once_with_its_cause()
    {
        await using TlsFixture fixture = await StartWithOneSlotAsync();
        using RawClient client = await SendAsync(fixture, "ruok"u8.ToArray());
        Assert.Empty(await client.ReadToEndAsync());
        Assert.Contains(fixture.Server.Log, static line => line.Contains("sent plain text", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_large_first_record_is_replayed_whole()
    {
        await using TlsFixture fixture = await StartWithOneSlotAsync();
        using RawClient client = await RawClient.DialAsync(fixture.Secure);
        SslClientAuthenticationOptions options = fixture.OptionsOf(fixture.Authority.Issue("CN=bob"));
        options.ApplicationProtocols = [.. "abcdefghijkl".Select(static letter => new SslApplicationProtocol(new string(letter, 200)))];
        await client.BeginTlsAsync(options);
        await client.SendBytesAsync("ruok"u8.ToArray());
        Assert.Equal("imok"u8.ToArray(), await client.ReadToEndAsync());
    }

    [Fact]
    public void The_newest_client_starts_when_a_processor_is_released_or_overdue()
    {
        HandshakeSlots queue = new(limit: 10, processors: 1, _time);
        HandshakeSlots.Ticket[] tickets = [.. Enumerable.Range(0, 3).Select(_ => queue.Enter(static () => Assert.Fail("Evicted.")))];
        IEnumerable<bool> Started() => tickets.Select(static ticket => ticket.Started.IsCompleted);
        Assert.Equal([true, false, false], Started());
        tickets[0].ReleaseProcessor();
        Assert.Equal([true, false, true], Started());
        _time.Advance(HandshakeSlots.GracePeriod);
        Assert.Equal([true, true, true], Started());
    }

    [Fact]
    public void Only_overdue_handshakes_in_the_newer_half_are_evicted()
    {
        HandshakeSlots queue = new(limit: 4, processors: 10, _time);
        List<int> evicted = [];
        foreach (int number in Enumerable.Range(0, 8))
            queue.Enter(() => evicted.Add(number));
        _time.Advance(HandshakeSlots.GracePeriod / 2);
        Assert.Empty(evicted);
        _time.Advance(HandshakeSlots.GracePeriod / 2);
        Assert.Equal([2, 3], evicted);
        _time.Advance(HandshakeSlots.GracePeriod);
        Assert.Equal([2, 3, 7, 6], evicted);
        Assert.Equal(4, queue.Count);
    }

    private static async Task<RawClient> SendAsync(TlsFixture fixture, byte[] bytes)
    {
        RawClient client = await RawClient.DialAsync(fixture.Secure);
        await client.SendBytesAsync(bytes);
        return client;
    }

    private static Task WaitForMetricAsync(TlsFixture fixture, string line) => Eventually.HoldsAsync(
        async () =>
        {
            using RawClient client = await RawClient.DialAsync(fixture.Server.Endpoint);
            await client.SendBytesAsync("mntr"u8.ToArray());
            return Encoding.ASCII.GetString(await client.ReadToEndAsync()).Contains($"zk_{line}\n", StringComparison.Ordinal);
        },
        () => $"mntr does not report {line}.");

    private Task<TlsFixture> StartWithOneSlotAsync() => TlsFixture.StartAsync(static (options, _) => options.Tls.MaxHandshakes = 1, _time);
}
