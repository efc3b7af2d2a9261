using Coordination.Protocol;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Liveness;

public sealed class SlowConnectionTests
{
    [Fact]
    public void A_member_joins_although_connecting_takes_longer_than_the_heartbeat_timeout()
    {
        var script = new CoreScript(sid: 1, voters: 3, options: static options => options with { HeartbeatTimeout = 1500, ElectionTimeout = 2000 });
        for (int attempt = 0; attempt < 4 && script.Core.Status.State != PeerState.Following; attempt++)
        {
            foreach ((long sid, PeerState state) in new[] { (2L, PeerState.Leading), (3L, PeerState.Following) })
                script.RunIteration(core => core.Receive(sid, new ElectionNotification(state, 2, default, 1, 1, 2, null) { HeartbeatTimeout = 1500 }));
            script.Advance(5000);
        }

        ScriptLink link = script.ConnectToLeader();
        link.Receive("LeaderInfo 0x100000000 00010003", "Diff 0x0", "NewLeader 0x100000000", "UpToDate -1");
        Assert.True(script.Core.Status.IsEstablished);
    }
}
