using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Tree;
using Coordination.Simulation;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>
/// Transactions whose digest does not match the resulting tree. A Coordination leader never writes one, but an Apache leader sometimes
/// does.
/// </summary>
public sealed class WrongDigestTests
{
    [Fact]
    public void Digest_mismatch_under_a_Coordination_leader_stops_the_follower()
    {
        ScriptedEnsemble world = new();
        TestClient client = world.Leader.Connect();
        world.Settle();
        CorruptFollowers(world);
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));

        ViolationException stop = Assert.Throws<ViolationException>(world.Drain);
        Assert.IsType<InvariantException>(stop.InnerException);
        Assert.Contains("Following", stop.Message, StringComparison.Ordinal);
        Assert.Contains("differs from the leader's", stop.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Digest_mismatch_under_an_Apache_leader_is_logged_and_counted()
    {
        ScriptedEnsemble world = new(protocolVersion: LearnerInfo.ApacheVersion);
        TestClient client = world.Leader.Connect();
        world.Settle();
        CorruptFollowers(world);
        client.Made("/a");
        world.Settle();

        Assert.Equal([1, 1], world.Followers.Select(static member => member.Replica!.Statistics.DigestMismatches));
        Assert.All(world.Followers, static member => Assert.Contains(member.Facts, static fact => fact.Kind == TraceKind.DigestMismatch));
    }

    [Fact]
    public void Digest_mismatch_left_by_an_Apache_leader_does_not_stop_the_next_leader()
    {
        ScriptedEnsemble world = new(protocolVersion: LearnerInfo.ApacheVersion);
        (ScriptedMember leader, ScriptedMember[] followers) = (world.Leader, world.Followers);
        TestClient client = leader.Connect();
        world.Settle();
        Zxid before = leader.LastDurable;
        CorruptFollowers(world);
        Array.ForEach(followers, static member => member.IsDiskHeld = true);
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        world.Drain();

        world.Crash(leader);
        Array.ForEach(followers, static member => member.IsDiskHeld = false);
        world.Settle();

        Assert.True(world.Leader.Replica!.LastProcessed > before);
        Assert.Equal(1, world.Leader.Replica.Statistics.DigestMismatches);
        Assert.Equal(ErrorCode.Ok, world.Leader.Connect().Exists("/a").Error);
    }

    /// <summary>Changes the followers' trees without a transaction, so that the leader's next digest matches neither.</summary>
    private static void CorruptFollowers(ScriptedEnsemble world)
    {
        foreach (ScriptedMember follower in world.Followers)
        {
            DataTree tree = follower.Replica!.State.Tree;
            tree.Overwrite(tree.Find("")!.Value, [1]);
            follower.Server.Condition.HasDiverged = true;
        }
    }
}
