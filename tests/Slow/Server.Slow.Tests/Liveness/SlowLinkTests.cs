using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>A member must not be considered dead while one of its packets takes longer than the heartbeat timeout to transmit.</summary>
[Collection(nameof(Exclusive))]
public sealed class SlowLinkTests
{
    /// <summary>
    /// At 4 Mbit/s, sending the write takes longer than a follower's heartbeat timeout. At 2.5 Mbit/s, it also exceeds the leader's.
    /// </summary>
    [Theory]
    [InlineData(4_000_000, false)]
    [InlineData(2_500_000, false)]
    [InlineData(2_500_000, true)]
    public async Task A_write_of_1_MB_over_a_slow_link_causes_no_election(int bitsPerSecond, bool usesTls)
    {
        using TempDirectory keys = new();
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(
            new ProcessEnsembleOptions { Steady = false, TickTime = 2000, Configuration = usesTls ? CreateTlsSettings(keys) : [] },
            Cancellation);
        IReadOnlyList<MemberProcess> members = ensemble.Members;
        await using FaultProxy first = LinkProxy.Throttle(ensemble.QuorumPortOf(members[0]), () => bitsPerSecond / 8);
        await using FaultProxy second = LinkProxy.Throttle(ensemble.QuorumPortOf(members[1]), () => bitsPerSecond / 8);
        await using FaultProxy third = LinkProxy.Throttle(ensemble.QuorumPortOf(members[2]), () => bitsPerSecond / 8);
        MemberProcess leader = await ensemble.RedirectAsync(
            new() { [members[0]] = first.Port, [members[1]] = second.Port, [members[2]] = third.Port });
        int epoch = await ensemble.WriteAsync(leader);
        MemberProcess[] followers = [.. members.Where(member => member != leader)];

        await WriteLargeAsync(leader);
        Assert.False(followers[1].HasLogged("Lost the leader"), ensemble.ToString());

        // The quorum now depends on a follower whose ping replies are queued behind the large write that it forwards.
        await followers[1].KillAsync();
        await WriteLargeAsync(followers[0]);
        Assert.False(followers[0].HasLogged("Lost the leader"), ensemble.ToString());

        async Task WriteLargeAsync(MemberProcess member)
        {
            using RawClient client = await RawClient.ConnectAsync(member.Endpoint);
            await client.SendAsync(OpCode.Create, new CreateRequest($"/{member.Id}", new byte[1_000_000], Acl.Open, CreateMode.Persistent));
            RawReply? reply = await client.ReadReplyAsync();
            Assert.True(reply?.Header.Error == ErrorCode.Ok && new Zxid(reply.Header.Zxid).Epoch == epoch, ensemble.ToString());
        }
    }

    private static Dictionary<string, string> CreateTlsSettings(TempDirectory keys)
    {
        using TestAuthority authority = new();
        using X509Certificate2 certificate = authority.Issue("CN=member");
        TestAuthority.WritePem(keys.Combine("member.pem"), certificate);
        File.WriteAllText(keys.Combine("root.pem"), authority.Root.ExportCertificatePem());
        return new Dictionary<string, string>
        {
            ["sslQuorum"] = "true",
            ["ssl.quorum.keyStore.location"] = keys.Combine("member.pem"),
            ["ssl.quorum.trustStore.location"] = keys.Combine("root.pem"),
        };
    }
}
