using System.Net.Sockets;
using System.Text;
using Coordination.Server.Network;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Security;

public sealed class PeerSaslTests : IDisposable
{
    private const string Magic = "5F2435013501EDCC";

    private readonly PeerPair _pair = new PeerPair().WithSasl();

    private QuorumSaslOptions Learner => _pair.Learner.QuorumSasl;

    private QuorumSaslOptions Leader => _pair.Leader.QuorumSasl;

    public void Dispose() => _pair.Dispose();

    [Theory]
    [InlineData(0, 1, true)]
    [InlineData(1, 0, true)]
    [InlineData(1, 2, true)]
    [InlineData(2, 1, true)]
    [InlineData(2, 3, true)]
    [InlineData(3, 2, true)]
    [InlineData(3, 3, true)]
    [InlineData(1, 3, false)]
    [InlineData(0, 3, false)]
    public async Task Members_connect_if_they_are_at_most_one_step_apart_in_the_rolling_upgrade_to_SASL(
        int learnerRound, int leaderRound, bool connects)
    {
        (Learner.Enabled, Learner.RequireOutgoing, Learner.RequireIncoming) = (learnerRound >= 1, learnerRound >= 2, learnerRound >= 3);
        (Leader.Enabled, Leader.RequireOutgoing, Leader.RequireIncoming) = (leaderRound >= 1, leaderRound >= 2, leaderRound >= 3);
        Assert.Equal(connects, await _pair.ConnectsAsync());
    }

    /// <summary>Apache 3.8.0 accepts an unknown user that sends the password of the previous successful login (ZOOKEEPER-4839).</summary>
    [Theory]
    [InlineData("peer", "canary-2", true)]
    [InlineData("peer", "canary-2", false)]
    [InlineData("canary", "canary", true)]
    [InlineData("PEER", "canary", true)]
    public async Task Wrong_credential_is_rejected_even_while_SASL_is_optional(string user, string password, bool isRequired)
    {
        Leader.RequireIncoming = isRequired;
        PeerSecurity leader = _pair.Create(_pair.Leader);
        Assert.True(await _pair.ConnectsAsync(leader));
        (Learner.UserName, Learner.Password) = (user, password);
        Assert.False(await _pair.ConnectsAsync(leader));
        await _pair.AssertRejectedAsync("its password is wrong");
        Assert.Contains("rejected this member's SASL user or password", _pair.LearnerError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_member_can_authenticate_with_its_own_SASL_user()
    {
        (Learner.UserName, Learner.Password) = ("zoë \"1\"", "пароль");
        Leader.Users[Learner.UserName] = Learner.Password;
        Assert.True(await _pair.ConnectsAsync());
    }

    [Theory]
    [InlineData(Magic + "000000007FFFFFFF", "the limit is 4096")]
    [InlineData(Magic + "0000000100000003600102", "does not use DIGEST-MD5")]
    [InlineData(Magic + "0000000000000000" + Magic + "0000000100000000", "its password is wrong")]
    [InlineData("5F000000000000000000000000000000", "did not send a SASL packet")]
    public async Task Malformed_SASL_message_from_a_peer_is_rejected_immediately(string hex, string explanation)
    {
        using CancellationTokenSource limit = new(Hang.Limit);
        (Socket outgoing, Socket incoming) = await PeerPair.ConnectSocketsAsync();
        using (outgoing)
        {
            await outgoing.SendAsync(Convert.FromHexString(hex), limit.Token);
            IOException error = await Assert.ThrowsAnyAsync<IOException>(() => _pair.Create(_pair.Leader).AcceptAsync(incoming, limit.Token));
            Assert.Contains(explanation, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Leader_that_does_not_know_the_password_is_rejected()
    {
        using CancellationTokenSource limit = new(Hang.Limit);
        (Socket outgoing, Socket incoming) = await PeerPair.ConnectSocketsAsync();
        using (incoming)
        {
            await incoming.SendAsync(Packet(0, "realm=\"zk-quorum-sasl-md5\",nonce=\"bm9uY2U=\",charset=utf-8,algorithm=md5-sess"), limit.Token);
            await incoming.SendAsync(Packet(1, "rspauth=" + new string('0', 32)), limit.Token);
            IOException error = await Assert.ThrowsAnyAsync<IOException>(() => _pair.Create(_pair.Learner).ConnectAsync(outgoing, 2, limit.Token));
            Assert.Contains("did not prove", error.Message, StringComparison.Ordinal);
        }
    }

    private static byte[] Packet(int status, string token) =>
        [.. Convert.FromHexString($"{Magic}{status:X8}{token.Length:X8}"), .. Encoding.ASCII.GetBytes(token)];
}
