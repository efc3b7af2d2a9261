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
    public void Member_with_a_lost_disk_does_not_help_elect_an_outdated_member(int seed)
    {
        ScriptedEnsemble world = new(seed);
        ScriptedMember away = world.Followers[seed % 2];
        world.Crash(away);
        world.Leader.Connect().Made("/a");
        world.Settle();
        (ScriptedMember intact, ScriptedMember lost) = seed % 3 == 0 ? (world.Leader, world.Followers[0]) : (world.Followers[0], world.Leader);
        world.Crash(intact);
        world.Crash(lost);
        lost.Server.LoseDisk();
        lost.Start();
        away.Start();
        world.Pass(10_000);
        Assert.DoesNotContain(world.Members, static member => member.Replica is { IsServing: true });

        intact.Start();
        world.Settle();
        Assert.Same(intact, world.Leader);
        foreach (ScriptedMember member in world.Members)
            Assert.Equal(ErrorCode.Ok, member.Connect().Exists("/a").Error);

        // Once synchronized, the member votes normally.
        world.Crash(intact);
        world.Settle();
        Assert.Equal("/b", lost.Connect().Made("/b"));
    }

    /// <summary>Follows the manual: the new members that can vote must not form a quorum without the server that has the data.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Ensemble_grown_from_a_standalone_server_elects_no_leader_without_that_server(int seed)
    {
        ScriptedEnsemble world = new(seed, starts: false);
        ScriptedMember[] order = [.. world.Members];
        new Random(seed).Shuffle(order);
        ScriptedMember old = world[1];
        var written = Zxid.Create(0, 1);
        old.Preload(written, Entries.Session(written.Value));
        world[2].Server.LoseDisk();
        world[3].Server.LoseDisk();
        foreach (ScriptedMember member in order)
            member.Start();
        world.Pass(10_000);
        Assert.DoesNotContain(world.Members, static member => member.Replica is { IsServing: true });

        foreach (ScriptedMember member in order)
            world.Crash(member);
        world[2].Server.Condition.IsWiped = false;
        foreach (ScriptedMember member in order)
        {
            member.Start();
            world.Pass(10_000);
        }

        world.Settle();
        Assert.Same(old, world.Leader);
        Assert.All(world.Members, member => Assert.Equal(written, member.Log[0].Zxid));
    }

    [Fact]
    public void Member_with_a_lost_disk_does_not_serve_an_empty_tree_in_read_only_mode()
    {
        ScriptedEnsemble world = new(
            options: static options => options with { ReadOnlyMode = true, LocalSessions = true, UpgradesLocalSessions = true });
        world.Leader.Connect().Made("/a");
        world.Settle();
        ScriptedMember lost = world.Followers[0];
        foreach (ScriptedMember member in world.Members)
            world.Crash(member);
        lost.Server.LoseDisk();
        lost.Start();
        world.Pass(10_000);
        TestClient client = lost.Accept();
        client.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], true));
        Assert.Equal((CloseReason.NotServing, 0), (client.Closed, client.Waiting));
    }
}
