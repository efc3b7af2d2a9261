using System.Net;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Configuration;
using Coordination.Server.Network;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Tls;

public sealed class IdentityLimitTests
{
    [Fact]
    public async Task Each_subject_has_its_own_limit_and_clients_without_a_certificate_share_one()
    {
        await using TlsFixture fixture = await StartAsync();
        using RawClient plain = await fixture.Server.ConnectAsync();
        using (await fixture.ConnectAsync(fixture.Authority.Issue("CN=billing")))
        {
            Assert.False(await fixture.IsServedAsync(fixture.Authority.Issue("CN=billing")));
            Assert.False(await fixture.IsServedAsync(null));
            Assert.True(await fixture.IsServedAsync(fixture.Authority.Issue("CN=orders")));
        }

        await Eventually.HoldsAsync(() => fixture.IsServedAsync(fixture.Authority.Issue("CN=billing")), static () => "the slot was not released");
        await Eventually.HoldsAsync(
            () => fixture.Server.Log.Any(static line => line.Contains("\"CN=billing\" has reached maxClientCnxns", StringComparison.Ordinal)),
            () => string.Join('\n', fixture.Server.Log));
    }

    [Fact]
    public async Task A_silent_connection_beyond_the_limit_is_rejected_and_keeps_no_certificate_out()
    {
        await using TlsFixture fixture = await StartAsync();
        using RawClient within = await RawClient.DialAsync(fixture.Secure);
        using RawClient beyond = await RawClient.DialAsync(fixture.Secure);
        Assert.True(await fixture.IsServedAsync(fixture.Authority.Issue("CN=orders")));

        await Eventually.HoldsAsync(
            () =>
            {
                fixture.Server.Time.Advance(TimeSpan.FromSeconds(1));
                return fixture.Server.Log.Any(static line => line.StartsWith("203 ", StringComparison.Ordinal));
            },
            static () => "the connection was not rejected");
        Assert.Empty(await beyond.ReadToEndAsync());
    }

    [Fact]
    public async Task Frequent_rejections_are_delayed_but_other_subjects_are_not()
    {
        await using TlsFixture fixture = await StartAsync();
        using X509Certificate2 billing = fixture.Authority.Issue("CN=billing");
        using RawClient open = await fixture.ConnectAsync(billing);
        for (int i = 0; i < RejectionPace.PromptPerPeriod; i++)
            Assert.False(await fixture.IsServedAsync(billing));

        using RawClient delayed = await fixture.DialAsync(billing);
        Task<byte[]> closed = delayed.ReadToEndAsync();

        await Eventually.HoldsAsync(
            () => fixture.Server.Host.QueryAsync(static server => server.Metrics.Events.Refused > RejectionPace.PromptPerPeriod),
            static () => "the connection was not rejected");
        Assert.True(await fixture.IsServedAsync(fixture.Authority.Issue("CN=orders")));
        Assert.False(closed.IsCompleted);
        await Eventually.HoldsAsync(
            () =>
            {
                fixture.Server.Time.Advance(RejectionPace.Period);
                return closed.IsCompleted;
            },
            static () => "the connection stays open");
    }

    [Theory]
    [InlineData(0, 60 + ConnectionCounter.MaxExtraHandshakes)]
    [InlineData(100, 73)]
    public void The_handshakes_of_one_address_are_bounded_and_leave_space_for_other_addresses(int total, int admitted)
    {
        ConnectionCounter counter = new(perAddress: 60, total);

        Assert.Equal(admitted, Enumerable.Range(0, 1000).Count(i => counter.TryBeginHandshake(IPAddress.Loopback, out _) == ConnectionLimit.None));
        Assert.Equal(ConnectionLimit.None, counter.TryEnter(IPAddress.IPv6Loopback));
    }

    private static Task<TlsFixture> StartAsync() => TlsFixture.StartAsync(static (options, _) =>
        (options.MaxConnectionsPerAddress, options.Tls.ClientCertificates) = (1, ClientCertificates.Want));
}
