using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Server.Network.PeerChecks;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.PeerChecks;

public sealed class PeerCheckTests
{
    private readonly FakeLogger _log = new();
    private readonly FakeTimeProvider _time = new();

    private int[] Events => [.. _log.Collector.GetSnapshot().Select(static record => record.Id.Id)];

    [Fact]
    public async Task Voter_is_probed_only_while_its_connection_announces_support()
    {
        int dials = 0;
        await using PeerCheck check = new(1, _log, _time);
        PeerProbe probe = new(SharedSettings.Of(1, new CoordinationServerOptions(), null), PeerSecurity.None, (_, _) =>
        {
            Interlocked.Increment(ref dials);
            throw new SocketException((int)SocketError.ConnectionRefused);
        });
        check.Start(probe, QuorumConfiguration.Parse("server.1=zk1.test.invalid:1:2\nserver.2=zk2.test.invalid:3:4"));

        await ConnectAsync(default, "Apache");
        Assert.Equal((0, Verdict.Unverified), (dials, check.Read()[0].Verdict));
        Assert.Empty(Events);
        await ConnectAsync(check.Stamp(default), "election port at zk2.test.invalid:4 failed");
        await ConnectAsync(default, "Apache");

        async Task ConnectAsync(ElectionNotification first, string reason)
        {
            await using PeerStream stream = new(Stream.Null, new IPEndPoint(IPAddress.Loopback, 1));
            check.Connected(2, stream);
            check.Received(2, stream, first);
            Task found = Eventually.HoldsAsync(() => check.Read()[0].Reason.Contains(reason, StringComparison.Ordinal), () => $"{check.Read()[0]}");
            await _time.AdvanceUntilAsync(found, TimeSpan.FromSeconds(1));
            await found;
        }
    }

    [Theory]
    [InlineData("participant", true)]
    [InlineData("observer", false)]
    public async Task Restarted_voter_owes_a_notification_only_to_voters(string role, bool isFailure)
    {
        await using PeerCheck check = new(1, _log, _time);
        await using PeerStream before = new(Stream.Null, new IPEndPoint(IPAddress.Loopback, 1)), after = new(Stream.Null, before.Remote);
        check.Connected(2, before);
        check.Received(2, before, default);
        check.Connected(2, after);

        check.SetMembers(QuorumConfiguration.Parse($"server.1=zk1.test.invalid:1:2:{role}\nserver.2=zk2.test.invalid:3:4"));
        Task found = Eventually.HoldsAsync(() => check.Read()[0].Reason.Contains("respond", StringComparison.Ordinal), () => $"{check.Read()[0]}");
        await _time.AdvanceUntilAsync(found, TimeSpan.FromSeconds(1));
        await found;

        Assert.Equal(isFailure ? Verdict.Failed : Verdict.Unverified, check.Read()[0].Verdict);
    }

    [Fact]
    public async Task Announcement_leaves_the_ensemble_identity_readable()
    {
        await using PeerCheck check = new(1, _log, _time);
        foreach (IdentityView identity in new IdentityView[] { default, new(true, Guid.NewGuid(), new Zxid(1), new Zxid(2), true) })
            Assert.Equal(identity, IdentityView.Parse(check.Stamp(new ElectionNotification { Extension = identity.Format() }).Extension));
    }

    [Theory]
    [InlineData(true, 0, new int[0])]
    [InlineData(true, 9, new[] { 902, 901 })]
    [InlineData(true, 10, new[] { 902, 900, 901 })]
    [InlineData(true, 310, new[] { 902, 900, 900, 901 })]
    [InlineData(false, 59, new int[0])]
    [InlineData(false, 60, new[] { 900, 901 })]
    public void Warning_waits_for_a_restart_or_a_first_start(bool wasSeen, int seconds, int[] events)
    {
        VoterHealth health = new(2, _log, _time);
        for (int second = 0; second <= seconds; second++)
        {
            health.Failed("It is down.", wasSeen);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        health.Verified();

        Assert.Equal(events, Events);
    }

    [Fact]
    public void Unreachable_voter_that_has_just_connected_is_known_to_run()
    {
        VoterContact contact = new() { WasDialed = true, DialFailure = "refused", Greeting = (IPAddress.Loopback, _time.GetTimestamp()) };

        Assert.StartsWith("It is running at 127.0.0.1", contact.ExplainSilence(1, _time), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromMinutes(2));
        Assert.StartsWith("Connections to its election port fail", contact.ExplainSilence(1, _time), StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_missing_and_malformed_settings_are_not_differences() => Assert.Empty(
        SharedSettings.Of(1, new CoordinationServerOptions(), null).Compare(SharedSettings.Parse(2, "future=1\ntickTime=\u001b[2J\n=\nskipACL")));

    [Theory]
    [InlineData("zk1", "127.0.1.1", "192.0.2.2", true)]
    [InlineData("zk1", "127.0.1.1", "127.0.1.2", false)]
    [InlineData("zk1", "192.0.2.1", "192.0.2.2", false)]
    [InlineData("localhost", "127.0.0.1", "192.0.2.2", false)]
    public async Task Own_name_on_loopback_is_a_problem_if_another_member_is_elsewhere(string host, string own, string other, bool isProblem)
    {
        OwnAddresses addresses = new(new ServerEnvironment { Resolve = (_, _) => Task.FromResult<IPAddress[]>([IPAddress.Parse(other)]) });

        string? problem = await addresses.ExplainLoopbackAsync(host, [IPAddress.Parse(own)], ["zk2"], TestContext.Current.CancellationToken);

        Assert.Equal(isProblem, problem is not null);
    }
}
