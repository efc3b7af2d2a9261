using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Tree;
using Coordination.Simulation;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>A Coordination leader never logs a transaction with a wrong tree digest, but an Apache leader sometimes does.</summary>
public sealed class WrongDigestTests
{
    [Fact]
    public void Digest_mismatch_under_a_Coordination_leader_stops_the_follower()
    {
        ScriptedEnsemble cluster = new();
        TestClient client = cluster.Leader.Connect();
        cluster.Settle();
        CorruptFollowers(cluster);
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));

        ViolationException stop = Assert.Throws<ViolationException>(cluster.Drain);
        Assert.IsType<InvariantException>(stop.InnerException);
        Assert.Contains("Following", stop.Message, StringComparison.Ordinal);
        Assert.Contains("differs from the leader's", stop.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Digest_mismatch_under_an_Apache_leader_is_logged_and_counted()
    {
        ScriptedEnsemble cluster = new(protocolVersion: LearnerInfo.ApacheVersion);
        TestClient client = cluster.Leader.Connect();
        cluster.Settle();
        CorruptFollowers(cluster);
        client.CreateOrFail("/a");
        cluster.Settle();

        Assert.Equal([1, 1], cluster.Followers.Select(static member => member.Replica!.Statistics.DigestMismatches));
        Assert.All(cluster.Followers, static member => Assert.Contains(member.TraceEvents, static trace => trace.Kind == TraceKind.DigestMismatch));
    }

    [Fact]
    public void Next_leader_keeps_running_if_it_applies_an_Apache_leaders_transaction_with_a_mismatched_digest()
    {
        ScriptedEnsemble cluster = new(protocolVersion: LearnerInfo.ApacheVersion);
        (ScriptedMember leader, ScriptedMember[] followers) = (cluster.Leader, cluster.Followers);
        TestClient client = leader.Connect();
        cluster.Settle();
        Zxid before = leader.LastDurable;
        CorruptFollowers(cluster);
        Array.ForEach(followers, static member => member.IsDiskHeld = true);
        client.Send(OpCode.Create, new CreateRequest("/a", [], Acl.Open, CreateMode.Persistent));
        cluster.Drain();

        cluster.Crash(leader);
        Array.ForEach(followers, static member => member.IsDiskHeld = false);
        cluster.Settle();

        Assert.True(cluster.Leader.Replica!.LastProcessed > before);
        Assert.Equal(1, cluster.Leader.Replica.Statistics.DigestMismatches);
        Assert.Equal(ErrorCode.Ok, cluster.Leader.Connect().Exists("/a").Error);
    }

    /// <summary>Changes the followers' trees without a transaction, so that the leader's next digest matches neither.</summary>
    private static void CorruptFollowers(ScriptedEnsemble cluster)
    {
        foreach (ScriptedMember follower in cluster.Followers)
        {
            DataTree tree = follower.Replica!.State.Tree;
            tree.Overwrite(tree.Find("")!.Value, [1]);
            follower.Server.Condition.HasDiverged = true;
        }
    }
}
