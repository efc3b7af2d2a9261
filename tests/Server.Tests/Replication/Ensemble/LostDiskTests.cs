using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Tests.Storage;

namespace Coordination.Server.Tests.Replication.Ensemble;

/// <summary>
/// Members that restart without their data, and may have forgotten writes that they acknowledged (<c>db.autocreate=no</c>).
/// </summary>
public sealed class LostDiskTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Member_that_lost_its_data_does_not_help_elect_a_leader_that_lacks_committed_writes(int seed)
    {
        ScriptedEnsemble cluster = new(seed);
        ScriptedMember away = cluster.Followers[seed % 2];
        cluster.Crash(away);
        cluster.Leader.Connect().CreateOrFail("/a");
        cluster.Settle();
        (ScriptedMember intact, ScriptedMember lost) = seed % 3 == 0 ? (cluster.Leader, cluster.Followers[0]) : (cluster.Followers[0], cluster.Leader);
        cluster.Crash(intact);
        cluster.Crash(lost);
        lost.Server.LoseDisk();
        lost.Start();
        away.Start();
        cluster.Pass(10_000);
        Assert.DoesNotContain(cluster.Members, static member => member.Replica is { IsServing: true });

        intact.Start();
        cluster.Settle();
        Assert.Same(intact, cluster.Leader);
        foreach (ScriptedMember member in cluster.Members)
            Assert.Equal(ErrorCode.Ok, member.Connect().Exists("/a").Error);

        // Once synchronized, the member votes normally.
        cluster.Crash(intact);
        cluster.Settle();
        Assert.Equal("/b", lost.Connect().CreateOrFail("/b"));
    }

    /// <summary>Follows the manual's procedure for growing a standalone server into an ensemble.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Voters_added_to_a_standalone_server_cannot_elect_a_leader_that_lacks_the_standalone_servers_data(int seed)
    {
        ScriptedEnsemble cluster = new(seed, starts: false);
        ScriptedMember[] order = [.. cluster.Members];
        new Random(seed).Shuffle(order);
        ScriptedMember old = cluster[1];
        var written = Zxid.Create(0, 1);
        old.Preload(written, Entries.Session(written.Value));
        cluster[2].Server.LoseDisk();
        cluster[3].Server.LoseDisk();
        foreach (ScriptedMember member in order)
            member.Start();
        cluster.Pass(10_000);
        Assert.DoesNotContain(cluster.Members, static member => member.Replica is { IsServing: true });

        foreach (ScriptedMember member in order)
            cluster.Crash(member);
        cluster[2].Server.Condition.IsWiped = false;
        foreach (ScriptedMember member in order)
        {
            member.Start();
            cluster.Pass(10_000);
        }

        cluster.Settle();
        Assert.Same(old, cluster.Leader);
        Assert.All(cluster.Members, member => Assert.Equal(written, member.Log[0].Zxid));
    }

    [Fact]
    public void Member_with_a_lost_disk_does_not_serve_an_empty_tree_in_read_only_mode()
    {
        ScriptedEnsemble cluster = new(
            options: static options => options with { ReadOnlyMode = true, LocalSessions = true, UpgradesLocalSessions = true });
        cluster.Leader.Connect().CreateOrFail("/a");
        cluster.Settle();
        ScriptedMember lost = cluster.Followers[0];
        foreach (ScriptedMember member in cluster.Members)
            cluster.Crash(member);
        lost.Server.LoseDisk();
        lost.Start();
        cluster.Pass(10_000);
        TestClient client = lost.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        Assert.Equal((CloseReason.NotServing, 0), (client.Closed, client.Waiting));
    }
}
