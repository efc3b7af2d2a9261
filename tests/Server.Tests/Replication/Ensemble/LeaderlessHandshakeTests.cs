using Coordination.Protocol;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>A member without a quorum closes a new connection quickly, so that the client does not use up its timeout there.</summary>
public sealed class LeaderlessHandshakeTests
{
    [Fact]
    public void Leaderless_member_closes_a_new_connection_within_a_second_and_keeps_existing_clients()
    {
        ScriptedEnsemble cluster = new(syncLimit: 50);
        ScriptedMember alone = cluster.Followers[0];
        TestClient existing = alone.Connect();
        cluster.Isolate(alone);
        cluster.Until(() => !alone.Replica!.IsServing, "the leader is lost");

        TestClient first = Dial(alone);
        Assert.Equal(CloseReason.None, first.Closed);
        cluster.Pass(999);
        Assert.Equal((CloseReason.NotServing, 0), (first.Closed, first.Waiting));
        Assert.Equal(CloseReason.NotServing, Dial(alone).Closed);

        cluster.Heal();
        cluster.Settle();
        Assert.Equal("/kept", existing.CreateOrFail("/kept"));
        Assert.Equal("/new", alone.Connect().CreateOrFail("/new"));
    }

    [Fact]
    public void Leader_without_followers_closes_a_new_connection_even_before_it_steps_down()
    {
        ScriptedEnsemble cluster = new(syncLimit: 50);
        ScriptedMember leader = cluster.Leader;
        cluster.Isolate(leader);
        cluster.Drain();
        Assert.True(leader.IsLeading);
        Assert.Equal(CloseReason.NotServing, Dial(leader).Closed);
    }

    private static TestClient Dial(ScriptedMember member)
    {
        TestClient client = member.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        return client;
    }
}
